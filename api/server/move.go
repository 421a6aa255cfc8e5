package server

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/v1"
	"ringo/cluster/migrate"
	"ringo/node/migration"
	"ringo/node/vm"
)

const (
	// moveProtocol is what a connection between nodes is upgraded to.
	moveProtocol = "ringo-move"
	// moveIdle is how long the other node may neither send nor take anything. A node that
	// sends a VM has less to wait for than one that makes its disks stable: the VM that it
	// freezes.
	moveIdle     = 30 * time.Second
	moveIdleHere = 15 * time.Second
	dialTime     = 10 * time.Second
	// moveToken is how long a VM may be on its way.
	moveToken = 24 * time.Hour
)

func (s *Server) moveRoutes(r *routes) {
	move := operation(http.MethodPost, "/v1/vms/{name}/move", "move-vm", "Move a running VM to another node, with its definition, volumes and disks in RAM")
	move.DefaultStatus = http.StatusAccepted
	add(r, v1.RoleAdminister, move, func(ctx context.Context, in *struct {
		Named
		Change
		Body v1.Move
	}) (*body[v1.Task], error) {
		v, err := s.seen(in.Name, &in.Change)
		if err != nil {
			return nil, err
		}
		what := "move " + in.Name + " to "
		if in.Body.Check {
			what = "look whether " + in.Name + " can move to "
		}
		who, total := whoIs(ctx), v.Definition().Memory
		return taskBody(s.tasks.beginAnyway(who, what+in.Body.To, total, func(ctx context.Context, t *task) error {
			return s.move(ctx, v, s.lineTo(in.Body.To, who), t.v.ID, migration.Options{
				To: in.Body.To, Check: in.Body.Check,
				Options: migrate.Options{
					Downtime: time.Duration(in.Body.Downtime * float64(time.Second)),
					Limit:    in.Body.Limit,
					Progress: t.progress,
				},
			})
		}))
	})
	arrive := operation(http.MethodPost, "/v1/arrivals", "receive-vm", "For other nodes: upgrades to the protocol "+moveProtocol+", by which VMs come")
	arrive.Responses = map[string]*huma.Response{"101": {Description: "the connection is that of a move"}}
	r.stream(v1.RoleAdminister, arrive, s.arrive)
}

// move sends a VM to another node, with its cluster if it has one. task is that which does
// nothing else.
func (s *Server) move(ctx context.Context, v *vm.VM, open migration.Dialer, task string, o migration.Options) error {
	to, _ := s.member(o.To)
	defer s.moving.begin(v1.Moving{VM: v.Name(), From: s.cfg.Keys.Name, To: cmp.Or(to, o.To), Task: task}, &o)()
	if !v.IsHA() {
		return s.cfg.Node.Migrations.Migrate(ctx, v.Name(), open, o)
	}
	if to == "" {
		return fault(http.StatusNotFound, "there is no node "+o.To+" in the cluster", "name one of ringoctl cluster show")
	}
	return s.cfg.Cluster.Migrate(ctx, v.Name(), to, open, o)
}

// arrive takes in a VM from another node.
func (s *Server) arrive(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Upgrade") != moveProtocol {
		refuse(w, r, http.StatusUpgradeRequired, "this path is for other nodes", "move a VM by POST /v1/vms/NAME/move")
		return
	}
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		refuse(w, r, http.StatusHTTPVersionNotSupported, err.Error(), "use HTTP/1.1")
		return
	}
	defer conn.Close()
	defer context.AfterFunc(r.Context(), func() { _ = conn.Close() })()
	line := &nodeLine{Conn: conn, r: buffered.Reader, idle: moveIdleHere}
	_, err = fmt.Fprintf(line, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n\r\n", moveProtocol)
	if err == nil {
		_ = s.cfg.Node.Migrations.Receive(line) // it has logged what went wrong
	}
}

// nodeLine is a connection to another node, which gives up when nothing moves on it for long.
type nodeLine struct {
	net.Conn
	r    io.Reader
	idle time.Duration
}

func (p *nodeLine) Read(b []byte) (int, error) {
	_ = p.SetReadDeadline(time.Now().Add(p.idle))
	return p.r.Read(b)
}

// Write gives each piece a deadline of its own, so that a slow link is not taken for a
// dead one.
func (p *nodeLine) Write(b []byte) (n int, err error) {
	const piece = 64 << 10
	for n < len(b) && err == nil {
		_ = p.SetWriteDeadline(time.Now().Add(p.idle))
		var written int
		written, err = p.Conn.Write(b[n:min(n+piece, len(b))])
		n += written
	}
	return n, err
}

// lineTo opens connections to another node for somebody.
func (s *Server) lineTo(to string, who *identity) migration.Dialer {
	member, _ := s.member(to)
	to = withPort(to)
	return func(ctx context.Context) (io.ReadWriteCloser, error) {
		ctx, cancel := context.WithTimeout(ctx, dialTime)
		defer cancel()
		u := s.cfg.Keys.User(who.user)
		if u == nil {
			return nil, errUnknown
		}
		dial := s.cfg.Dial
		if member != "" {
			dial = s.peers.dial // by whichever of its addresses leads there
		}
		conn, err := dial(ctx, "tcp", to)
		if err != nil {
			return nil, err
		}
		defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })()
		if member == "" {
			conn = tls.Client(conn, s.toNode(""))
		}
		line, err := upgrade(conn, s.cfg.Keys.NewToken(u, who.role, time.Now().Add(moveToken)))
		if err != nil {
			return nil, errors.Join(fmt.Errorf("node %s: %w", to, err), conn.Close())
		}
		return line, nil
	}
}

// lines opens connections to other nodes for what this node does by itself, in the name of
// an administrator.
func (s *Server) lines(to string) migration.Dialer {
	who := &identity{role: v1.RoleAdminister}
	for _, u := range s.cfg.Keys.Users {
		if u.Role == v1.RoleAdminister {
			who.user = u.Name
		}
	}
	return s.lineTo(to, who)
}

// upgrade makes the connection of a move out of one to a node's API.
func upgrade(c net.Conn, token string) (*nodeLine, error) {
	_, err := fmt.Fprintf(c, "POST /v1/arrivals HTTP/1.1\r\nHost: node\r\nAuthorization: Bearer %s\r\nConnection: Upgrade\r\nUpgrade: %s\r\nContent-Length: 0\r\n\r\n", token, moveProtocol)
	if err != nil {
		return nil, err
	}
	r := bufio.NewReader(c)
	answer, err := http.ReadResponse(r, nil)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode == http.StatusSwitchingProtocols {
		return &nodeLine{Conn: c, r: r, idle: moveIdle}, nil
	}
	defer answer.Body.Close()
	var e v1.Error
	if err := json.NewDecoder(io.LimitReader(answer.Body, maxBody)).Decode(&e); err != nil || e.Found == "" {
		return nil, errors.New(answer.Status)
	}
	return nil, &e
}
