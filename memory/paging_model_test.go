package memory_test

import (
	"errors"
	"maps"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/memory"
	"ringo/memory/pagingtest"
)

// pagingModel runs random operations on a dynamic Space, also inside every gap of an eviction, and
// compares it with a map of what each page must hold.
type pagingModel struct {
	*pager
	t       *rapid.T
	content map[memory.GPA]byte
	copy    map[memory.GPA]byte // of a live migration, as of the last harvest
	log     memory.DirtyLog
	pins    memory.Pins
	pinned  map[memory.GPA]bool
	busy    bool // an eviction or collapse is under way
}

var modelPages = []memory.GPA{0, pageSize, 2 * pageSize, 511 * pageSize, 2 * mib, 2*mib + pageSize}

func (m *pagingModel) page() memory.GPA { return rapid.SampledFrom(modelPages).Draw(m.t, "page") }

// present faults a page in, and says whether that has worked without waiting.
func (m *pagingModel) present(g memory.GPA, access memory.Prot) bool {
	err := m.Fault(g, access)
	if !errors.Is(err, memory.ErrNoFrames) {
		require.NoError(m.t, err)
	}
	return err == nil
}

func (m *pagingModel) guestAccess() {
	g, write := m.page(), rapid.Bool().Draw(m.t, "write")
	h, ok := m.cpu.access(g, write)
	if access := map[bool]memory.Prot{false: memory.Read, true: memory.Write}[write]; !ok && m.present(g, access) {
		h, ok = m.cpu.access(g, write)
		require.True(m.t, ok)
	}
	if !ok {
		return
	}
	frame := (*[pageSize]byte)(m.arena.Pointer(h))
	require.Equal(m.t, m.content[g], frame[7], "GPA %#x", uint64(g))
	if write {
		m.content[g] = m.value()
		*frame = [pageSize]byte(filled(m.content[g]))
	}
}

func (m *pagingModel) value() byte {
	return rapid.SampledFrom([]byte{0, 1, 2, 3, pagingtest.Incompressible}).Draw(m.t, "value")
}

func (m *pagingModel) deviceWrite() {
	if g, v := m.page(), m.value(); m.TryWrite(filled(v), g) {
		m.content[g] = v
	}
}

func (m *pagingModel) discard() {
	g, n := m.page(), memory.GPA(pageSize)
	if rapid.Bool().Draw(m.t, "chunk") {
		g, n = g&^(2*mib-1), 2*mib
	}
	if err := m.Discard(g, uint64(n)); !errors.Is(err, memory.ErrPinned) {
		require.NoError(m.t, err)
	}
	for _, at := range modelPages {
		if at >= g && at < g+n && !m.pinned[at] {
			m.content[at] = 0
		}
	}
}

func (m *pagingModel) pin() {
	if g := m.page(); m.present(g, memory.Read) {
		require.NoError(m.t, m.pins.Add(m.Space, g, 8, false))
		m.pinned[g] = true
	}
}

func (m *pagingModel) unpin() {
	m.pins.Release()
	clear(m.pinned)
}

func (m *pagingModel) completeSwap() {
	if n := m.Swap.Pending(); n > 0 {
		m.Swap.Complete(rapid.IntRange(0, n-1).Draw(m.t, "request"), nil)
	}
}

// read is a live migration's read, unless that would wait for swap.
func (m *pagingModel) read() {
	g := m.page()
	if st, _ := m.State(g); st != memory.Swapped && st != memory.Loading {
		m.has(m.t, g, m.content[g])
	}
}

func (m *pagingModel) limit() {
	m.Frames.SetLimit(rapid.SampledFrom([]uint64{0, mib, 8 * mib}).Draw(m.t, "limit"))
}

// reclaim runs an operation of the node's reclaimer, with others in its first gaps.
func (m *pagingModel) reclaim(f func()) {
	gaps := 6
	m.OnGap(func(k memory.Gap) {
		if m.busy || gaps == 0 || k != memory.GapUnmapped && k != memory.GapCopied {
			return
		}
		m.busy, gaps = true, gaps-1
		for range rapid.IntRange(0, 3).Draw(m.t, "steps") {
			rapid.SampledFrom(m.steps()).Draw(m.t, "step").run()
		}
		m.busy = false
	})
	defer m.OnGap(nil)
	m.ForgetFresh()
	f()
}

type modelStep struct {
	name string
	run  func()
}

func (s modelStep) GoString() string { return s.name }

func (m *pagingModel) steps() []modelStep {
	return []modelStep{
		{"guest", m.guestAccess}, {"guest again", m.guestAccess}, {"device", m.deviceWrite}, {"discard", m.discard}, {"pin", m.pin},
		{"unpin", m.unpin}, {"swap", m.completeSwap}, {"read", m.read}, {"limit", m.limit},
	}
}

// harvest checks that the dirty log has every page that has changed.
func (m *pagingModel) harvest() {
	require.NoError(m.t, m.log.Harvest(func(g memory.GPA) { m.copy[g] = m.content[g] }))
	for _, g := range modelPages {
		require.Equal(m.t, m.content[g], m.copy[g], "GPA %#x has changed and is not dirty", uint64(g))
	}
}

func (m *pagingModel) toggleLog() {
	if m.log != nil {
		m.harvest()
		require.NoError(m.t, m.log.Stop())
		m.log = nil
		return
	}
	m.log, _ = m.NewDirtyLog("move")
	require.NoError(m.t, m.log.Start())
	m.copy = maps.Clone(m.content)
}

func (m *pagingModel) check() {
	u := m.Usage()
	require.Equal(m.t, m.Frames.Used(), u.Resident)
	require.EqualValues(m.t, m.Store.Len()*pageSize, u.Compressed)
	for _, g := range modelPages {
		st, _ := m.State(g)
		_, mapped := m.table.Lookup(g)
		require.True(m.t, st == memory.Present || !mapped && !m.pinned[g], "GPA %#x in state %d", uint64(g), st)
	}
}

func TestPagingAgainstAModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &pagingModel{pager: newPager(t, ram(0, 4*mib)), t: t, content: map[memory.GPA]byte{}, pinned: map[memory.GPA]bool{}}
		m.Swap.Hold(true)
		m.limit()
		evict := func(*rapid.T) {
			to := memory.Tier(rapid.IntRange(0, int(memory.SwapResident)).Draw(t, "tier"))
			n := rapid.SampledFrom([]int{1, 3, 2000}).Draw(t, "pages")
			m.reclaim(func() { m.Reclaimer().Evict(to, 0, n) })
		}
		actions := map[string]func(*rapid.T){
			"": func(*rapid.T) { m.check() }, "evict": evict, "evict more": evict, "evict again": evict,
			"collapse": func(*rapid.T) { m.reclaim(func() { pagingtest.Collapse(m.Space, 2) }) },
			"scan":     func(*rapid.T) { m.Reclaimer().Scan(true) },
			"log":      func(*rapid.T) { m.toggleLog() },
			"harvest": func(*rapid.T) {
				if m.log != nil {
					m.harvest()
				}
			},
		}
		for _, s := range m.steps() {
			actions[s.name] = func(*rapid.T) { s.run() }
		}
		t.Repeat(actions)
		m.unpin()
		m.Swap.Hold(false)
		for _, g := range modelPages {
			m.has(t, g, m.content[g])
		}
		require.Empty(t, m.lost)
		m.end(t)
	})
}
