package nfs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/storage/nfs/proto"
	"ringo/storage/nfs/rpc"
	"ringo/storage/nfs/xdr"
	"ringo/storage/share"
)

// mountTimeout limits one attempt to connect.
const mountTimeout = 30 * time.Second

// connection adds the rules of NFS to a share.Connection: how to mount, and which errors allow another attempt.
type connection struct {
	*share.Connection[Mount]
	protocol *protocol
}

func newServer(c share.Config) Server {
	c.Timeout = cmp.Or(c.Timeout, share.DefaultTimeout)
	return Server{c, rpc.Limits{Answer: c.Timeout / 2}} // leaves time for a new connection
}

func newConnection(c share.Config) *connection {
	p := &protocol{server: newServer(c), versions: Version3 | Version4}
	return &connection{share.NewConnection(p, "NFS", p.server.Timeout), p}
}

// protocol implements share.Protocol.
type protocol struct {
	server Server
	// versions are the versions that Mount may use. After the first mount only its version is left, since the
	// handles of open files belong to it.
	versions Versions
}

func (p *protocol) Mount(ctx context.Context) (m *Mount, final bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, mountTimeout)
	defer cancel()
	m, err = p.server.Mount(ctx, p.versions)
	if err != nil {
		if !errors.Is(err, share.ErrUnreachable) && (ctx.Err() != nil || isLost(err)) {
			err = fmt.Errorf("%w: %v", share.ErrUnreachable, err)
		}
		return nil, false, err
	}
	p.versions = Version3
	if m.Session != nil {
		p.versions = Version4
		p.server.Path = cmp.Or(m.path4, p.server.Path) // a NAS that restarts may answer before it lists its exports
	}
	return m, false, nil
}

func (*protocol) Busy(err error) bool { return proto.StatusOf(err).Later() }
func (*protocol) Works(m *Mount) bool { return m.Conn.Err() == nil }
func (*protocol) Unmount(m *Mount)    { m.Close() }

func isLost(err error) bool {
	return errors.Is(err, rpc.ErrNotSent) || errors.Is(err, rpc.ErrUnanswered)
}

// repetition says whether an operation may be sent again after it has had no answer.
type repetition bool

const repeatable, once repetition = true, false

// do runs an operation, and repeats it while the server is busy or restarts.
func (k *connection) do(ctx context.Context, kind repetition, operation func(context.Context, *Mount) error) error {
	return k.Do(ctx, func(ctx context.Context, m *Mount) (again bool, err error) {
		err = operation(ctx, m)
		switch status := proto.StatusOf(err); {
		case err == nil || ctx.Err() != nil || errors.Is(err, xdr.ErrMalformed):
			return false, err
		case errors.Is(err, rpc.ErrUnanswered) && kind == once:
			return false, fmt.Errorf("%w: %v", share.ErrUnreachable, err)
		case isLost(err) || status.Later():
			return true, err
		case status.SessionLost(), status.HandleLost() && m.exportLost(ctx):
			m.Conn.Fail(err) // so that the next attempt mounts again
			return true, err
		case errors.Is(err, rpc.ErrAuth):
			return false, k.protocol.server.explain(ctx, m.Conn, err)
		}
		return false, err
	})
}
