package remote

import (
	"bytes"
	"context"
	"net"
	"os"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/cork"
	"ringo/storage/block"
	"ringo/storage/ram"
)

// holding sends nothing while it is corked. It stands for TLS and for the connection under it.
type holding struct {
	net.Conn
	held   []byte
	corked bool

	mu      sync.Mutex
	largest int // of what has left at once
}

func (h *holding) NetConn() net.Conn { return h }

func (h *holding) Write(p []byte) (int, error) {
	if !h.corked {
		return h.Conn.Write(p)
	}
	h.held = append(h.held, p...)
	return len(p), nil
}

func (h *holding) Cork(on bool) {
	h.corked = on
	if !on {
		h.mu.Lock()
		h.largest = max(h.largest, len(h.held))
		h.mu.Unlock()
		_, _ = h.Conn.Write(h.held)
		h.held = nil
	}
}

// TestRecordsLeaveTogether: large frames are corked, and none stays behind, wherever it ends in a record.
func TestRecordsLeaveTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := net.Pipe()
		ours, theirs := &holding{Conn: a}, &holding{Conn: b}
		disk := ram.NewBytes(make([]byte, maxPart), false)
		go Serve(context.Background(), theirs, func(Hello) (Export, error) { return exported{disk}, nil }, nil)
		c, err := Open(t.Context(), ours, Hello{}, func() {})
		require.NoError(t, err)
		defer c.Close()
		began := time.Now()
		for i, size := range []int{512, cork.RecordSize, cork.RecordSize + 512, 2 * cork.RecordSize, maxPart} {
			data, got := bytes.Repeat([]byte{byte(i + 1)}, size), make([]byte, size)
			require.NoError(t, block.WriteAt(c, data, 0))
			require.NoError(t, block.ReadAt(c, got, 0))
			require.Equal(t, data, got)
		}
		require.Zero(t, time.Since(began), "no frame has waited for a ping")
		for _, h := range []*holding{ours, theirs} {
			h.mu.Lock()
			require.Greater(t, h.largest, maxPart)
			h.mu.Unlock()
		}
	})
}

// TestSlowDataIsNoSilence: the deadline moves on within a frame, until the data stops.
func TestSlowDataIsNoSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := net.Pipe()
		defer a.Close()
		go func() {
			for range maxPart / cork.RecordSize {
				time.Sleep(Silence * 9 / 10)
				_, _ = b.Write(make([]byte, cork.RecordSize))
			}
		}()
		r := newReader(a, Silence)
		pages := slices.Collect(slices.Chunk(make([]byte, maxPart), 4096))
		require.NoError(t, r.fill(pages...))
		began := time.Now()
		require.ErrorIs(t, r.fill(pages...), os.ErrDeadlineExceeded)
		require.Equal(t, Silence, time.Since(began))
	})
}
