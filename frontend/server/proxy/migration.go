package proxy

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/user/users"
	"ringo/internal/cork"
	"ringo/node/migration"
)

// MigrationProtocol is what the connection of a live migration is upgraded to.
const MigrationProtocol = "ringo-move"

// ArrivalsPath is where a node takes live migrations, and lists its addresses for them.
const ArrivalsPath = "/v1/arrivals"

const (
	// How long each side waits without progress. The source waits longer, since the destination
	// has to flush its disks.
	sourceIdle      = 30 * time.Second
	destinationIdle = 15 * time.Second
	// migrationLifetime is how long a migration may take.
	migrationLifetime = 24 * time.Hour
)

// MigrationDialer implements peers.Transport.
func (p *Proxy) MigrationDialer(who users.User, to string) migration.Dialer {
	name, _ := peers.FindMember(p.cfg.Member, to)
	to = withPort(to)
	route := &memberRoute{proxy: p, user: who, name: name}
	return func(ctx context.Context) (io.ReadWriteCloser, error) {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		token, err := p.tokenUntil(who, time.Now().Add(migrationLifetime))
		if err != nil {
			return nil, &v1.Error{Status: http.StatusUnauthorized, Found: err.Error()}
		}
		dial := p.cfg.DialMigration
		if name != "" {
			dial = route.dial
		}
		conn, err := dial(ctx, "tcp", to)
		if err != nil {
			return nil, err
		}
		defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })()
		if name == "" {
			conn = tls.Client(conn, p.tlsConfig(""))
		}
		upgraded, err := upgrade(conn, token)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("node %s: %w", to, err), conn.Close())
		}
		return upgraded, nil
	}
}

// upgrade switches a connection to a node's API to MigrationProtocol.
func upgrade(c net.Conn, token string) (*migrationConn, error) {
	_, err := fmt.Fprintf(c, "POST "+ArrivalsPath+" HTTP/1.1\r\nHost: node\r\nAuthorization: Bearer %s\r\nConnection: Upgrade\r\nUpgrade: %s\r\nContent-Length: 0\r\n\r\n", token, MigrationProtocol)
	if err != nil {
		return nil, err
	}
	r := bufio.NewReader(c)
	answer, err := http.ReadResponse(r, nil)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode == http.StatusSwitchingProtocols {
		return &migrationConn{Conn: c, r: r, idle: sourceIdle}, nil
	}
	defer answer.Body.Close()
	var e v1.Error
	if err := json.NewDecoder(io.LimitReader(answer.Body, maxReply)).Decode(&e); err != nil || e.Found == "" {
		return nil, errors.New(answer.Status)
	}
	return nil, &e
}

// AcceptMigration completes the upgrade on the destination. r has what was read ahead from c.
func AcceptMigration(c net.Conn, r io.Reader) (io.ReadWriteCloser, error) {
	upgraded := &migrationConn{Conn: c, r: r, idle: destinationIdle}
	_, err := fmt.Fprintf(upgraded, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n\r\n", MigrationProtocol)
	return upgraded, err
}

// migrationConn is the connection of a live migration. It fails after idle without progress in
// either direction: a heartbeat keeps a write alive.
type migrationConn struct {
	net.Conn
	r    io.Reader
	idle time.Duration
}

func (p *migrationConn) Read(b []byte) (int, error) {
	_ = p.SetDeadline(time.Now().Add(p.idle))
	return p.r.Read(b)
}

// Write gives each piece a deadline of its own, so that a slow link is not taken for a
// dead one.
func (p *migrationConn) Write(b []byte) (n int, err error) {
	const piece = 64 << 10
	defer cork.For(p.Conn, len(b))()
	for n < len(b) && err == nil {
		_ = p.SetDeadline(time.Now().Add(p.idle))
		var written int
		written, err = p.Conn.Write(b[n:min(n+piece, len(b))])
		n += written
	}
	return n, err
}
