package clusterpool_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
)

const (
	lunSize    = 48 << 20
	volumeSize = 8 << 20
	blockSize  = 4096
)

// bed is the nodes a, b and c with the pool p, for a scripted test. Each volume has a VM of its name.
type bed struct {
	*testing.T
	*pooltest.Cluster
	luns  pooltest.Storage
	nodes map[string]*pooltest.Node
	disks []block.Disk // to be closed
}

// inBed runs a test in simulated time, on model LUNs.
func inBed(t *testing.T, kind pooltest.Kind, copies int, names []string, f func(*bed)) {
	synctest.Test(t, func(t *testing.T) {
		luns := pooltest.Storage{}
		for _, name := range names {
			if luns[name] = pooltest.NewLUN(kind, name, lunSize); strings.Contains(name, ":") {
				luns[name] = pooltest.NewLUN(pooltest.Disk, "", lunSize)
			}
		}
		b := newBed(t, pooltest.Config{Open: luns.Open}, "a", "b", "c")
		b.luns = luns
		b.makePool(copies, names...)
		f(b)
	})
}

func newBed(t *testing.T, c pooltest.Config, nodes ...string) *bed {
	began := time.Now()
	c.Logf = func(format string, args ...any) { t.Logf("%v %s", time.Since(began), fmt.Sprintf(format, args...)) }
	b := &bed{T: t, Cluster: pooltest.New(c), nodes: map[string]*pooltest.Node{}}
	b.Cluster.Log.SetFate(prompt)
	for _, name := range nodes {
		b.nodes[name] = b.Start(name, "")
	}
	t.Cleanup(func() {
		b.Close()
		for _, d := range b.disks {
			_ = d.Close()
		}
		time.Sleep(time.Minute) // connections time out
	})
	return b
}

// prompt is the fate of a proposal in a healthy cluster.
func prompt(*catalog.Change) pooltest.Fate { return pooltest.Fate{Delay: time.Millisecond} }

// newLUN returns how a LUN is added, and the node that does it.
func newLUN(name, otherwise string) (clusterpool.NewLUN, string) {
	if node, disk, ok := strings.Cut(name, ":"); ok {
		return clusterpool.NewLUN{Name: disk, Local: true}, node
	}
	return clusterpool.NewLUN{Name: name}, otherwise
}

func (b *bed) makePool(copies int, names ...string) {
	require.NoError(b, b.nodes["a"].CreatePool(b.Context(), "p", copies))
	for _, name := range names {
		n, node := newLUN(name, "a")
		require.NoError(b, b.nodes[node].AddLUN(b.Context(), "p", n))
	}
	time.Sleep(10 * time.Second)
}

func (b *bed) pool(node string) *clusterpool.Pool { return b.nodes[node].Pool("p") }
func (b *bed) state() *catalog.State              { return b.Cluster.Log.State() }
func (b *bed) volume(name string) *catalog.Volume { return b.state().Find("p", name) }

func (b *bed) create(node, name string) *clusterpool.Disk {
	b.Helper()
	require.NoError(b, b.pool(node).Create(name, volumeSize))
	return b.open(node, name)
}

func haVM(name string) catalog.Holder { return catalog.Holder{Kind: catalog.HAVM, Name: name} }

func (b *bed) open(node, name string) *clusterpool.Disk {
	b.Helper()
	d, err := b.pool(node).OpenForVM(name, haVM(name), "name: "+name)
	require.NoError(b, err)
	b.disks = append(b.disks, d)
	return d
}

func filled(fill byte) []byte { return bytes.Repeat([]byte{fill}, blockSize) }

// write writes a block with FUA.
func write(d block.Disk, offset uint64, fill byte) error {
	return block.Do(d, &block.Request{Op: block.Write, FUA: true, Offset: offset, Length: blockSize, Pieces: [][]byte{filled(fill)}})
}

func (b *bed) put(d block.Disk, offset uint64, fill byte) {
	b.Helper()
	require.NoError(b, write(d, offset, fill))
}

// get reads a block, which has to be filled with one byte.
func (b *bed) get(d block.Disk, offset uint64) byte {
	b.Helper()
	data := make([]byte, blockSize)
	require.NoError(b, block.ReadAt(d, data, offset))
	require.True(b, bytes.Equal(data, filled(data[0])), "the block at %d is mixed", offset)
	return data[0]
}

func (b *bed) expect(d block.Disk, offset uint64, fill byte) {
	b.Helper()
	require.Equal(b, fill, b.get(d, offset), "the block at %d", offset)
}

func (b *bed) await(what string, limit time.Duration, done func() bool) {
	b.Helper()
	for end := time.Now().Add(limit); !done(); time.Sleep(10 * time.Millisecond) {
		require.True(b, time.Now().Before(end), "after %v there is still not: %s", limit, what)
	}
}

// check requires a sound pool, none of whose volumes is in use.
func (b *bed) check(node string) *clusterpool.Report {
	b.Helper()
	r, err := b.nodes[node].Check(b.Context(), "p", true)
	require.NoError(b, err)
	require.Empty(b, r.Problems)
	require.Empty(b, r.Busy)
	return r
}
