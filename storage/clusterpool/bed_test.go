package clusterpool_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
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
	never      = time.Hour
)

// bed is the nodes a, b and c with the pool p, for a scripted test. Each volume has a VM of its name.
type bed struct {
	*testing.T
	*pooltest.Cluster
	luns  pooltest.Storage
	nodes map[string]*pooltest.Node
	disks []block.Disk // to be closed

	mu    sync.Mutex
	lines []string // of the nodes' logs
}

func (b *bed) logged() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.lines)
}

// inBed runs a test in simulated time, on model LUNs.
func inBed(t *testing.T, kind pooltest.Kind, copies int, names []string, f func(*bed)) {
	inBedWithSectors(t, 512, kind, copies, names, f)
}

func inBedWithSectors(t *testing.T, sector uint32, kind pooltest.Kind, copies int, names []string, f func(*bed)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * never) }) // what was held back ends
		luns := pooltest.Storage{}
		for _, name := range names {
			luns[name] = pooltest.NewLUN(kind, name, lunSize)
			if strings.Contains(name, ":") {
				luns[name] = pooltest.NewLUN(pooltest.Disk, "", lunSize)
			}
			luns[name].SetSector(sector)
		}
		b := newBed(t, pooltest.Config{Open: luns.Open}, "a", "b", "c")
		b.luns = luns
		for _, name := range names {
			b.setRules(name)
		}
		b.makePool(copies, names...)
		f(b)
	})
}

func newBed(t *testing.T, c pooltest.Config, nodes ...string) *bed {
	began := time.Now()
	b := &bed{T: t, nodes: map[string]*pooltest.Node{}}
	c.Logf = func(format string, args ...any) {
		line := fmt.Sprintf(format, args...)
		t.Logf("%v %s", time.Since(began), line)
		b.mu.Lock()
		defer b.mu.Unlock()
		b.lines = append(b.lines, line)
	}
	b.Cluster = pooltest.New(c)
	b.Cluster.Log.SetFate(prompt)
	for _, name := range nodes {
		b.nodes[name] = b.Start(name, "")
	}
	t.Cleanup(func() {
		b.Close()
		for _, d := range b.disks {
			_ = d.Close()
		}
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
	d, err := b.pool(node).OpenForVM(name, haVM(name), clusterpool.Definition{Text: "name: " + name})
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

// start runs f in the background.
func start(f func() error) <-chan error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	return done
}

func startWrite(d block.Disk, offset uint64, fill byte) <-chan error {
	done := start(func() error { return write(d, offset, fill) })
	time.Sleep(10 * time.Millisecond)
	return done
}

// rule gives the commands that it selects a timing.
type rule func(*pooltest.Command) (pooltest.Timing, bool)

func (b *bed) setRules(lun string, rules ...rule) {
	b.luns[lun].SetTiming(func(c *pooltest.Command) pooltest.Timing {
		for _, r := range rules {
			if t, ok := r(c); ok {
				return t
			}
		}
		return pooltest.Timing{Run: 100 * time.Microsecond}
	})
}

// firstWrite selects the first write that begins with a text.
func firstWrite(head []byte, t pooltest.Timing) rule {
	var seen atomic.Bool
	return func(c *pooltest.Command) (pooltest.Timing, bool) {
		return t, c.Op == block.Write && bytes.HasPrefix(c.Head(), head) && !seen.Swap(true)
	}
}

func fillHead(fill byte) []byte { return filled(fill)[:16] }

// steps selects the commands about reservations of one kind, by some nodes or else by all.
func steps(name string, t pooltest.Timing, nodes ...string) rule {
	return func(c *pooltest.Command) (pooltest.Timing, bool) {
		return t, c.Step == name && (nodes == nil || slices.Contains(nodes, c.Node))
	}
}

func (b *bed) powerCut(node string) {
	b.luns.PowerCut(node)
	b.nodes[node].Stop()
}

// isolate cuts a node off from the log and from its peers, or ends that.
func (b *bed) isolate(node string, cut bool) {
	b.Cluster.Log.SetCut(node, cut)
	for peer := range b.nodes {
		b.Network.SetCut(node, peer, cut)
	}
}

// move gives the VM v to a node, and waits until that knows.
func (b *bed) move(to string, drained bool) {
	b.Cluster.Log.MoveVMs(map[string]string{"v": to}, drained)
	for s, newer := b.nodes[to].View.State(); s.Find("p", "v").Owner != to; s, newer = b.nodes[to].View.State() {
		<-newer
	}
}

func (b *bed) failOver(to string) *clusterpool.Disk {
	b.Helper()
	b.move(to, false)
	return b.open(to, "v")
}

func (b *bed) arrive(node string) *clusterpool.Disk {
	b.Helper()
	d, err := b.pool(node).OpenArriving("v", catalog.Holder{Kind: catalog.HAVM, Name: "v"}, clusterpool.Definition{Text: "name: v"})
	require.NoError(b, err)
	b.disks = append(b.disks, d)
	return d
}

func (b *bed) handOver(from, to *clusterpool.Disk, node string) {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
	defer cancel()
	require.NoError(b, clusterpool.Freeze(ctx, []*clusterpool.Disk{from}))
	b.move(node, true)
	require.NoError(b.T, to.Arrived())
}

func (b *bed) lun(name string) *catalog.LUN {
	all := b.state().LUNsOf("p")
	return all[slices.IndexFunc(all, func(l *catalog.LUN) bool { return l.String() == name })]
}

// redirect cuts a node's paths to a LUN, and returns the peer that it uses then.
func (b *bed) redirect(node, lun string) string {
	b.luns[lun].SetCut(node, true)
	b.await("a peer", 10*time.Second, func() bool { return b.lun(lun).Routes[node].Via != "" && len(b.lun(lun).Retired) == 0 })
	return b.lun(lun).Routes[node].Via
}

func (b *bed) awaitCopies(n int) {
	b.Helper()
	b.await(fmt.Sprint(n, " current copies"), 2*time.Minute, func() bool { return b.volume("v").Count(catalog.Current) == n })
}

// adopt has a new cluster with the node n adopt the pool.
func (b *bed) adopt(luns ...string) *bed {
	b.Helper()
	next := newBed(b.T, pooltest.Config{ID: 0xc4, Open: b.luns.Open}, "n")
	next.luns = b.luns
	for _, name := range luns {
		require.NoError(b, next.nodes["n"].AdoptLUN(b.Context(), "p", clusterpool.NewLUN{Name: name}))
	}
	a, err := next.nodes["n"].Adopt(b.Context(), "p", false)
	require.NoError(b, err)
	require.Empty(b, a.Warnings)
	return next
}
