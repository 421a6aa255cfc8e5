package smb

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"ringo/storage/share"
	"ringo/storage/smb/wire"
)

// logonPause is the pause after a refused logon. A NAS locks the account, or blocks the address, after a few of them.
const logonPause = time.Minute

// connection adds the rules of SMB to a share.Connection: how to mount, and which errors allow another attempt.
type connection struct {
	*share.Connection[mount]
	*server
}

func newConnection(s server, shareName string) *connection {
	p := &protocol{server: &s, shareName: shareName}
	return &connection{share.NewConnection(p, "SMB", s.Timeout), p.server}
}

// protocol implements share.Protocol.
type protocol struct {
	server    *server
	shareName string
	refusal   error     // the error of the last refused logon
	refusedAt time.Time // when that was
}

func (p *protocol) Mount(ctx context.Context) (m *mount, final bool, err error) {
	if p.refusal != nil && time.Since(p.refusedAt) < logonPause {
		return nil, true, p.refusal
	}
	m, err = p.server.mount(ctx, p.shareName)
	if errors.Is(err, errLogon) {
		p.refusal, p.refusedAt = err, time.Now()
		return nil, true, err
	}
	return m, false, err
}

// Busy is always false, since server.mount reports a busy server as unreachable.
func (*protocol) Busy(error) bool     { return false }
func (*protocol) Works(m *mount) bool { return m.Err() == nil }
func (*protocol) Unmount(m *mount)    { m.Fail(fs.ErrClosed) }

// unrepeatable converts the loss of the connection to an error that do does not retry. It is for a request that may
// have taken effect.
func unrepeatable(err error) error {
	if errors.Is(err, wire.ErrLost) {
		return fmt.Errorf("%w: %v", share.ErrUnreachable, err)
	}
	return err
}

// do runs an operation, and repeats it while the server is busy or restarts.
func (k *connection) do(ctx context.Context, operation func(context.Context, *mount) error) error {
	return k.Do(ctx, func(ctx context.Context, m *mount) (again bool, err error) {
		err = operation(ctx, m)
		if errors.Is(err, wire.ErrMalformed) {
			return false, err
		}
		return errors.Is(err, wire.ErrLost) || wire.StatusOf(err).Later(), err
	})
}
