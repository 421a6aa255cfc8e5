package nfs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"
	"time"

	"ringo/internal/wait"
	"ringo/storage/nfs/proto"
	"ringo/storage/nfs/rpc"
	"ringo/storage/nfs/xdr"
	"ringo/storage/share"
)

const (
	// maxOperations is how many run at once. It bounds the memory of their buffers.
	maxOperations = 32
	firstPause    = 20 * time.Millisecond
	lastPause     = 2 * time.Second
	// mountTimeout bounds one attempt to connect.
	mountTimeout = 30 * time.Second
	// withdrawalTime is how long a server that stops or starts may refuse an export that it has.
	withdrawalTime = 20 * time.Second
)

// connection keeps a Mount, and repeats operations across its losses.
type connection struct {
	server     Server
	life       context.Context
	end        context.CancelFunc
	operations chan struct{} // a token for each that runs
	mounting   chan struct{} // a token for the one that connects; it guards versions and refused
	versions   Versions      // one of them after the first mount, since handles belong to a version
	refused    time.Time     // since when the server refuses a share that has worked
	mount      atomic.Pointer[Mount]
}

func newServer(c share.Config) Server {
	c.Timeout = cmp.Or(c.Timeout, share.DefaultTimeout)
	return Server{c, rpc.Limits{Answer: c.Timeout / 2}} // leaves time for a new connection
}

func newConnection(c share.Config) *connection {
	k := &connection{server: newServer(c), operations: make(chan struct{}, maxOperations), mounting: make(chan struct{}, 1), versions: Version3 | Version4}
	k.life, k.end = context.WithCancel(context.Background())
	return k
}

// connected returns the mount, or makes one.
func (k *connection) connected(ctx context.Context) (*Mount, error) {
	if m := k.mount.Load(); m != nil && m.Conn.Err() == nil {
		return m, nil
	}
	select {
	case k.mounting <- struct{}{}:
		defer func() { <-k.mounting }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if m := k.mount.Load(); m != nil && m.Conn.Err() == nil {
		return m, nil
	}
	if k.life.Err() != nil {
		return nil, fs.ErrClosed
	}
	limited, cancel := context.WithTimeout(ctx, mountTimeout)
	defer cancel()
	m, err := k.server.Mount(limited, k.versions)
	if !errors.Is(err, share.ErrRefused) || k.mount.Load() == nil {
		k.refused = time.Time{}
	} else if k.refused.IsZero() {
		k.refused = time.Now()
	}
	switch {
	case err == nil:
	case !errors.Is(err, share.ErrUnreachable) && (limited.Err() != nil || isLost(err) || time.Since(k.refused) < withdrawalTime):
		return nil, fmt.Errorf("%w: %v", share.ErrUnreachable, err)
	default:
		return nil, err
	}
	k.versions = Version3
	if m.Session != nil {
		k.versions = Version4
	}
	k.mount.Store(m)
	return m, nil
}

func isLost(err error) bool {
	return errors.Is(err, rpc.ErrNotSent) || errors.Is(err, rpc.ErrUnanswered)
}

// repetition says whether an operation may be sent again after it has had no answer.
type repetition bool

const repeatable, once repetition = true, false

// do runs an operation within the timeout. It waits for a server that is busy, and for one that has worked before.
func (k *connection) do(caller context.Context, again repetition, operation func(context.Context, *Mount) error) error {
	ctx, cancel := context.WithTimeout(caller, k.server.Timeout)
	defer cancel()
	defer context.AfterFunc(k.life, cancel)()
	last := errors.New("the NFS server has not answered")
	select {
	case k.operations <- struct{}{}:
		defer func() { <-k.operations }()
	case <-ctx.Done():
	}
	for pause := firstPause; ctx.Err() == nil && k.life.Err() == nil; pause = min(2*pause, lastPause) {
		m, err := k.connected(ctx)
		if err == nil {
			err = operation(ctx, m)
		}
		switch status := proto.StatusOf(err); {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			continue
		case errors.Is(err, xdr.ErrMalformed):
			return err
		case m == nil && (status.Later() || errors.Is(err, share.ErrUnreachable) && k.mount.Load() != nil):
		case m == nil:
			return err
		case errors.Is(err, rpc.ErrUnanswered) && again == once:
			return fmt.Errorf("%w: %v", share.ErrUnreachable, err)
		case isLost(err) || status.Later():
		case status.SessionLost():
			m.Conn.Fail(err)
		case status.HandleLost() && m.exportLost(ctx):
			m.Conn.Fail(err)
		case errors.Is(err, rpc.ErrAuth):
			return k.server.explain(ctx, m.Conn, err)
		default:
			return err
		}
		last = err
		wait.Sleep(ctx, pause)
	}
	switch {
	case caller.Err() != nil:
		return fmt.Errorf("%v: %w", last, caller.Err())
	case k.life.Err() != nil:
		return fs.ErrClosed
	case errors.Is(last, share.ErrUnreachable):
		return last
	}
	return fmt.Errorf("%w for %v: %v", share.ErrUnreachable, k.server.Timeout, last)
}

// Close implements share.FS.
func (k *connection) Close() {
	k.end()
	k.mounting <- struct{}{}
	defer func() { <-k.mounting }()
	if m := k.mount.Load(); m != nil {
		m.Close()
	}
}
