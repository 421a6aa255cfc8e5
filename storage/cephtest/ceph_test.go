package cephtest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/iscsi"
	"ringo/testkit/tier"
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

// nodes returns a cluster whose LUN is the image.
func (c *Cluster) nodes(t *testing.T) *pooltest.Cluster {
	nodes := pooltest.New(pooltest.Config{Logf: t.Logf, Open: func(ctx context.Context, node string, _ *catalog.LUN, instance int) (block.Registry, func() error, error) {
		r, err := iscsi.OpenRegistry(ctx, iscsi.Config{
			Dial: new(net.Dialer).DialContext, Initiator: "iqn.2026-01.org.example:" + node, Instance: instance,
			Target: c.Gateway.Name, Portals: []string{c.Gateway.Portal}, LUN: 1,
		})
		if err != nil {
			return nil, nil, err
		}
		return r, r.Close, nil
	}})
	t.Cleanup(nodes.Close)
	return nodes
}

const (
	blockBytes = 4096
	// A writer cycles through so many blocks, which lie in many RADOS objects.
	blocks, stride = 256, 256 << 10
)

// writer writes numbered blocks, each filled with a hash, with FUA, until one fails or it is stopped.
type writer struct {
	name    string
	stop    atomic.Bool
	written atomic.Uint64
	ended   chan error
}

func (w *writer) block(n uint64) (data []byte, offset uint64) {
	sum := sha256.Sum256(fmt.Append(nil, w.name, n))
	return bytes.Repeat(sum[:], blockBytes/len(sum)), n % blocks * stride
}

func startWriter(d block.Disk, name string) *writer {
	w := &writer{name: name, ended: make(chan error, 1)}
	go func() {
		for ; !w.stop.Load(); w.written.Add(1) {
			data, offset := w.block(w.written.Load())
			if err := block.Do(d, &block.Request{Op: block.Write, FUA: true, Offset: offset, Length: blockBytes, Pieces: [][]byte{data}}); err != nil {
				w.ended <- err
				return
			}
		}
		w.ended <- nil
	}()
	return w
}

// advance waits until each block was written once more.
func (w *writer) advance(t *testing.T) {
	for goal := w.written.Load() + blocks; w.written.Load() < goal; {
		select {
		case err := <-w.ended:
			require.NoError(t, err)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// verify reads the blocks back, but for the one whose write may have failed.
func (w *writer) verify(t *testing.T, d block.Disk) {
	got, end := make([]byte, blockBytes), w.written.Load()
	for n := end - blocks + 1; n < end; n++ {
		want, offset := w.block(n)
		require.NoError(t, block.ReadAt(d, got, offset))
		require.True(t, bytes.Equal(want, got), "block %d of the volume %s", n, w.name)
	}
}

// TestCeph has two nodes write to volumes of a cluster pool on an RBD image while an OSD dies. Then
// one takes the other's volume over, while that still writes.
func TestCeph(t *testing.T) {
	c := start(t, 512)
	nodes := c.nodes(t)
	a, b := nodes.Start("a", ""), nodes.Start("b", "")
	require.NoError(t, a.CreatePool(t.Context(), "p", 1))
	require.NoError(t, a.AddLUN(t.Context(), "p", clusterpool.NewLUN{Name: "ceph/1"}))
	open := func(n *pooltest.Node, name string) *clusterpool.Disk {
		d, err := n.Pool("p").OpenForVM(name, catalog.Holder{Kind: catalog.HAVM, Name: name}, clusterpool.Definition{})
		require.NoError(t, err)
		return d
	}
	require.NoError(t, a.Pool("p").Create("first", blocks*stride))
	require.NoError(t, a.Pool("p").Create("second", blocks*stride))
	lost, kept := open(a, "first"), open(b, "second")
	first, second := startWriter(lost, "first"), startWriter(kept, "second")
	first.advance(t)
	second.advance(t)
	c.KillOSD(1)
	first.advance(t)
	second.advance(t)
	up, err := c.Up()
	require.NoError(t, err)
	require.Equal(t, 2, up)

	nodes.Log.SetCut("a", true)
	nodes.Log.Lose("a")
	nodes.Log.MoveVMs(map[string]string{"first": "b"}, false)
	taken := open(b, "first")
	fenced := first.written.Load()
	second.advance(t)
	require.LessOrEqual(t, first.written.Load(), fenced+1, "only an answer may have been under way")
	a.Stop()
	require.Error(t, <-first.ended)
	_ = lost.Close() // it cannot reach the log
	first.verify(t, taken)
	second.stop.Store(true)
	require.NoError(t, <-second.ended)
	second.verify(t, kept)

	require.NoError(t, errors.Join(taken.Close(), kept.Close()))
	report, err := b.Check(t.Context(), "p", true)
	require.NoError(t, err)
	require.Equal(t, 2, report.Volumes)
	require.Empty(t, report.Busy)
	require.Empty(t, report.Problems)
}
