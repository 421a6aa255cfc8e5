package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"ringo/hv"
	"ringo/internal/wait"
	"ringo/memory"
)

const (
	// ReconnectTime is how long a destination waits for a source of which it hears nothing.
	ReconnectTime = time.Minute
	// serverPatience is the same for the source, which must not give up first.
	serverPatience = ReconnectTime * 3 / 2
	redialPause    = 250 * time.Millisecond
	// fetchMax is the most bytes of one fetch, and so of what is in flight on a connection.
	fetchMax = 512 << 10
)

// errFetched ends a PageServer whose destination has all pages.
var errFetched = errors.New("all pages were fetched")

// PageServer is the source's side of post-copy. It answers the destination's fetches on two
// connections of its own, so that pages which the VM waits for do not queue behind the others.
// It keeps no record of what it has sent: a connection that breaks is simply opened again.
type PageServer struct {
	dial func(context.Context) (io.ReadWriteCloser, error)
	life context.Context // no cancellation of the migration ends it: the VM would be lost
	end  context.CancelCauseFunc

	// These are set by start.
	rest     *hv.Remainder
	watchdog *time.Timer

	sent     atomic.Uint64
	progress atomic.Pointer[func(sent uint64)]
}

// NewPageServer makes one for Options.PostCopy. Close must follow Send.
func NewPageServer(dial func(context.Context) (io.ReadWriteCloser, error)) *PageServer {
	s := &PageServer{dial: dial}
	s.life, s.end = context.WithCancelCause(context.Background())
	return s
}

// Remainder is nil unless Send has switched to post-copy. s may be nil.
func (s *PageServer) Remainder() *hv.Remainder {
	if s == nil {
		return nil
	}
	return s.rest
}

// Wait returns when the destination has all pages, or with the reason why it never will. abandoned
// is asked now and then whether the VM has ended there, and may be nil.
func (s *PageServer) Wait(abandoned func() bool) error {
	for wait.Sleep(s.life, redialPause) {
		if abandoned != nil && abandoned() {
			s.end(errors.New("the cluster no longer runs the VM there"))
		}
	}
	if err := context.Cause(s.life); err != errFetched {
		return err
	}
	return nil
}

// Close closes the connections and the Remainder. s may be nil.
func (s *PageServer) Close() {
	if s.Remainder() != nil {
		s.end(context.Canceled)
		s.watchdog.Stop()
		s.rest.Close()
	}
}

// start opens the connections while the VM still runs.
func (s *PageServer) start(ctx context.Context, rest *hv.Remainder, q question) error {
	s.rest = rest
	s.watchdog = time.AfterFunc(serverPatience, func() {
		s.end(fmt.Errorf("the destination has not answered for %v", serverPatience))
	})
	for _, q.Urgent = range []bool{true, false} {
		c, err := connect(ctx, s.dial, kindChannel, q)
		if err != nil {
			return fmt.Errorf("a connection for post-copy: %w", err)
		}
		go s.keep(c, q)
	}
	return nil
}

// channel is a connection on which pages are fetched.
type channel struct {
	*stream
	io.Closer
}

func connect(ctx context.Context, dial func(context.Context) (io.ReadWriteCloser, error), k kind, q question) (channel, error) {
	conn, err := dial(ctx)
	if err != nil {
		return channel{}, err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	c := channel{newStream(conn), conn}
	if err = c.sendJSON(k, q); err == nil {
		_, err = c.expectOK()
	}
	if err != nil {
		_ = conn.Close()
	}
	return c, err
}

// keep serves a channel, and opens it again whenever it breaks.
func (s *PageServer) keep(c channel, q question) {
	buf := make([]byte, fetchMax)
	for err := s.serve(c, buf); ; {
		if err == errFetched || errors.As(err, new(PrecheckError)) {
			s.end(err)
		}
		if !wait.Sleep(s.life, redialPause) {
			return
		}
		if c, err = connect(s.life, s.dial, kindChannel, q); err == nil {
			err = s.serve(c, buf)
		}
	}
}

func (s *PageServer) serve(c channel, buf []byte) error {
	defer c.Close()
	defer context.AfterFunc(s.life, func() { _ = c.Close() })()
	for {
		k, p, err := c.receiveAlive(nil, s.heard)
		switch {
		case err != nil:
			return err
		case k == kindFetched:
			return errFetched
		case k != kindFetch:
			return fmt.Errorf("%w: %q instead of a fetch", ErrProtocol, k)
		}
		s.heard()
		if err := s.answer(c.stream, p, buf); err != nil {
			return err
		}
	}
}

func (s *PageServer) heard() {
	if s.life.Err() == nil {
		s.watchdog.Reset(serverPatience)
	}
}

// answer sends the pages of a fetch, or the reason why they cannot be read.
func (s *PageServer) answer(l *stream, fetch, buf []byte) error {
	list, err := decodeRanges(fetch)
	if err != nil {
		return err
	}
	n := sizeOf(list)
	if n > fetchMax {
		return fmt.Errorf("%w: a fetch of %d bytes", ErrProtocol, n)
	}
	err = l.withHeartbeats(func() error {
		return eachRange(list, buf, func(g memory.GPA, p []byte) error { return s.rest.ReadAt(p, g) })
	}, func(err error) {
		if err == nil {
			s.heard()
		}
	})
	if err != nil {
		_ = l.refuse(err) // else the destination times out
		return PrecheckError{err.Error()}
	}
	if sent, report := s.sent.Add(n), s.progress.Load(); report != nil && sent%progressStep < n {
		(*report)(sent)
	}
	return l.sendNow(kindPages, buf[:n])
}

// announce tells the destination which pages it has to fetch, after the last Copy.
func (s *PageServer) announce(l *stream, progress func(sent, total uint64)) error {
	ranges := s.rest.Ranges()
	before, size := l.sent, sizeOf(ranges)
	if progress != nil {
		s.progress.Store(new(func(sent uint64) { progress(before+min(sent, size), before+size) }))
	}
	for part := range slices.Chunk(ranges, maxChunk/rangeBytes) {
		if err := l.send(kindPostponed, encodeRanges(part)); err != nil {
			return err
		}
	}
	return nil
}
