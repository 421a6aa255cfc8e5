package fencetest

import (
	"bytes"
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
)

// Backend is a target whose back end can keep a write where no abort recalls it.
type Backend interface {
	// StallWrite keeps the next write, after the reservation check, until FinishWrite.
	StallWrite()
	// FinishWrite executes that write, and answers the aborts that still wait for it.
	FinishWrite()
	// CutAbort ends the connections on which aborts wait.
	CutAbort()
}

// Array is a zeroed LUN without reservations, with sectors of 512 bytes.
type Array[D block.Disk] struct {
	Backend
	// Open connects a node, and returns when all its paths are up. The test's cleanup must close it.
	Open func(node int) D
}

// NewArray makes an Array inside a synctest bubble. Its aborts fail after abortLimit, unless that is 0.
type NewArray[D block.Disk] func(t *testing.T, abortLimit time.Duration) Array[D]

// suite runs each test against a new array.
type suite[D block.Disk] struct {
	newArray NewArray[D]
	// beside waits for tests that run in parallel in real time. If it is nil, each test runs with a fake clock.
	beside *sync.WaitGroup
}

// slack is how much longer than its contract a target may take. A real one runs in an emulator, on a PC that may be busy.
func (s suite[D]) slack() time.Duration {
	if s.beside == nil {
		return 0
	}
	return time.Minute
}

func (s suite[D]) run(t *testing.T, name string, abortLimit time.Duration, f func(*testing.T, Array[D])) {
	test := func(t *testing.T) {
		a := s.newArray(t, abortLimit)
		defer a.FinishWrite()
		f(t, a)
	}
	if s.beside != nil {
		s.beside.Go(func() { t.Run(name, test) })
		return
	}
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// outcome is the result of a request.
type outcome chan error

func (o outcome) Complete(r *block.Request, _ bool) { o <- r.Err }

func sector(fill byte) []byte { return bytes.Repeat([]byte{fill}, 512) }

func start(d block.Disk, op block.Op, data []byte) outcome {
	done := make(outcome, 1)
	d.Submit(0, []*block.Request{{Op: op, Length: uint64(len(data)), Pieces: [][]byte{data}, Done: done}})
	return done
}

func write(d block.Disk, fill byte) error { return <-start(d, block.Write, sector(fill)) }

func requireContent(t *testing.T, d block.Disk, fill byte) {
	t.Helper()
	got := make([]byte, 512)
	require.NoError(t, <-start(d, block.Read, got))
	require.True(t, bytes.Equal(sector(fill), got), "the sector has %d, want %d", got[0], fill)
}

// reserved is what Shared and Registry have in common.
type reserved interface {
	block.Disk
	Fences(context.Context) (block.Fences, error)
}

func fences(t *testing.T, d reserved) block.Fences {
	t.Helper()
	f, err := d.Fences(t.Context())
	require.NoError(t, err)
	return f
}

func requireFences(t *testing.T, d reserved, owner uint64, keys ...uint64) {
	t.Helper()
	f := fences(t, d)
	require.Equal(t, owner, f.Owner, "the holder")
	require.ElementsMatch(t, keys, f.Keys)
}
