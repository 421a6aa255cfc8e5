package cephtest

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/tier"
	"ringo/storage/block"
	"ringo/storage/fenceprobe"
	"ringo/storage/iscsi"
)

func start(t *testing.T, mib int) *Cluster {
	tier.SoakOnly(t)
	dir, err := os.MkdirTemp("", "ringo-ceph") // whose name is short enough for a socket
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	c, err := Start("../../build", dir, mib)
	if errors.Is(err, ErrNoCeph) {
		tier.Missing(t, err)
	}
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

func (c *Cluster) open(t *testing.T, node, instance int) *iscsi.Registry {
	r, err := iscsi.OpenRegistry(t.Context(), iscsi.Config{
		Dial: new(net.Dialer).DialContext, Initiator: fmt.Sprint("iqn.2026-01.org.example:node", node), Instance: instance,
		Target: c.Gateway.Name, Portals: []string{c.Gateway.Portal}, LUN: 1, Log: t.Logf,
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = r.Close() })
	return r
}

const (
	blockBytes = 4096
	// A writer cycles through so many blocks, which lie in many RADOS objects.
	blocks, stride = 256, 256 << 10
)

// writer writes numbered blocks, each filled with a hash, until one fails.
type writer struct {
	base    uint64
	written atomic.Uint64
	failure chan error
}

func (w *writer) block(n uint64) (data []byte, offset uint64) {
	sum := sha256.Sum256(fmt.Append(nil, w.base, n))
	return bytes.Repeat(sum[:], blockBytes/len(sum)), w.base + n%blocks*stride
}

func startWriter(d block.Disk, base uint64) *writer {
	w := &writer{base: base, failure: make(chan error, 1)}
	go func() {
		for ; ; w.written.Add(1) {
			data, offset := w.block(w.written.Load())
			if err := block.WriteAt(d, data, offset); err != nil {
				w.failure <- err
				return
			}
		}
	}()
	return w
}

// advance waits until each block was written once more.
func (w *writer) advance(t *testing.T) {
	for goal := w.written.Load() + blocks; w.written.Load() < goal; {
		select {
		case err := <-w.failure:
			require.NoError(t, err)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// verify reads the blocks back, but for the one whose write has failed.
func (w *writer) verify(t *testing.T, d block.Disk) {
	got, end := make([]byte, blockBytes), w.written.Load()
	for n := end - blocks + 1; n < end; n++ {
		want, offset := w.block(n)
		require.NoError(t, block.ReadAt(d, got, offset))
		require.True(t, bytes.Equal(want, got), "block %d of the writer at %d", n, w.base)
	}
}

// TestCeph has two nodes write to an RBD image while an OSD dies, and then one evict the other.
func TestCeph(t *testing.T) {
	c := start(t, 2*blocks*stride>>20)
	one, two := c.open(t, 1, 0), c.open(t, 2, 0)
	require.NoError(t, fenceprobe.Run(t.Context(), one, c.open(t, 1, 1), 1, 9, 0))
	require.NoError(t, two.Register(t.Context(), 2))
	first, second := startWriter(one, 0), startWriter(two, blocks*stride)
	first.advance(t)
	second.advance(t)
	c.KillOSD(1)
	first.advance(t)
	second.advance(t)
	up, err := c.Up()
	require.NoError(t, err)
	require.Equal(t, 2, up)

	require.NoError(t, two.Evict(t.Context(), 1))
	require.Error(t, <-first.failure)
	first.verify(t, two)
	second.advance(t)
	require.NoError(t, two.Close())
	require.ErrorIs(t, <-second.failure, block.ErrGone)
	second.verify(t, one)
}
