package migrate

import (
	"context"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory"
)

// idle is a connection that fails after 30 s without progress in either direction, as a node's does.
type idle struct{ net.Conn }

func (c idle) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(30 * time.Second))
	return c.Conn.Read(p)
}

func (c idle) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(30 * time.Second))
	return c.Conn.Write(p)
}

// starving is a dynamic VM that waits an hour for frames, once, as soon as when says so.
type starving struct {
	*place
	*copied
	when     func() bool
	waited   bool
	once     sync.Once
	canceled chan struct{}
}

func (s *starving) Prepare(*Hello, NextPart) (Incoming, error) { return s, nil }
func (s *starving) MayWait() bool                              { return true }

func (s *starving) Cancel() error {
	s.once.Do(func() { close(s.canceled) })
	return nil
}

func (s *starving) Memory(at memory.GPA, p []byte) error {
	if !s.waited && s.when() {
		s.waited = true
		select {
		case <-s.canceled:
			return memory.ErrClosed
		case <-time.After(time.Hour):
		}
	}
	return s.copied.Memory(at, p)
}

// starve migrates a guest to a starving VM, and tells how long both sides have taken.
func starve(ctx context.Context, from *guest, when func() bool) (time.Duration, error) {
	target := &Destination{Host: &starving{place: &place{}, copied: &copied{}, when: when, canceled: make(chan struct{})}}
	a, b := net.Pipe()
	begun, served := time.Now(), make(chan error)
	go func() { served <- target.Serve(idle{b}) }()
	defer context.AfterFunc(ctx, func() { _ = a.Close() })()
	err := Send(ctx, idle{a}, Hello{ID: "one"}, from, Options{})
	_ = a.Close()
	<-served
	return time.Since(begun), err
}

func always() bool { return true }

func TestDestinationMayWaitForFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		took, err := starve(t.Context(), &guest{runs: true}, always)
		require.NoError(t, err)
		require.GreaterOrEqual(t, took, time.Hour)
	})
}

func TestCancelWhileTheDestinationWaitsForFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		took, err := starve(ctx, &guest{runs: true}, always)
		require.Error(t, err)
		require.LessOrEqual(t, took, time.Minute+heartbeatInterval)
	})
}

func TestFrozenVMDoesNotWaitForFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := &guest{runs: true}
		took, err := starve(t.Context(), from, func() bool { return !from.runs })
		require.ErrorIs(t, err, errStarved)
		require.Less(t, took, 2*freezeTimeout)
	})
}

func TestBadRanges(t *testing.T) {
	for _, r := range []memory.Range{{GPA: 1, Size: 4096}, {Size: 1}, {}, {Size: 2 * maxChunk}} {
		_, err := decodeRanges(encodeRanges([]memory.Range{r}))
		require.ErrorIs(t, err, ErrProtocol)
	}
	_, err := decodeRanges(make([]byte, rangeBytes-1))
	require.ErrorIs(t, err, ErrProtocol)
}
