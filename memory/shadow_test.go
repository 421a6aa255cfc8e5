package memory_test

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/npt"
)

// shadowModel makes random changes from both sides. L1 has two tables of each level, which may share those below.
type shadowModel struct {
	*nestedMachine
	*rand.Rand
	unflushed bool // L1 has changed a table since its last flush
	log       memory.DirtyLog
	written   map[memory.GPA]bool // since the last harvest; nil while no log runs
}

func (m *shadowModel) anyTable(level int) uint64 {
	return uint64(5-level)*pageSize + m.Uint64N(2)*0x8000
}
func (m *shadowModel) anyPage() uint64 { return (1+m.Uint64N(2))*2*mib + m.Uint64N(3)*pageSize }

func (m *shadowModel) changeTable() {
	level := 1 + m.IntN(4)
	e := m.anyTable(level - 1)
	if level == 1 {
		e = m.anyPage()
	} else if level == 2 && m.IntN(3) == 0 {
		e = m.anyPage()&^(2*mib-1) | l1Large
	}
	e |= [12]uint64{l1Write, 2}[m.IntN(12)] ^ l1Write | m.Uint64()&(l1Accessed|l1Dirty)
	store := []func(memory.GPA, uint64){m.store, m.storeByDevice}[m.IntN(2)]
	store(memory.GPA(m.anyTable(level)+m.Uint64N(2)*8), e)
	m.unflushed = true
}

func (m *shadowModel) accessL2() {
	key, g, write := m.anyTable(4), memory.GPA(m.Uint64()&(1<<39|1<<30|1<<21|1<<12)), m.IntN(2) == 0
	if m.unflushed {
		m.access(key, g, write) // either translation may be used, and cached
		return
	}
	to, entry, ok := m.walkL1(key, g, write)
	before := m.load(entry)
	word := m.access(key, g, write)
	require.Equal(m.t, ok, word != nil, "whether %#x is mapped", g)
	if !ok {
		return
	}
	flags := uint64(l1Accessed)
	if write {
		*word, flags = m.Uint64(), flags|l1Dirty
	}
	require.Equal(m.t, m.load(to), *word, "L2's %#x, L1's %#x", g, to)
	require.Equal(m.t, before|flags, m.load(entry))
	if m.written != nil && write {
		m.written[to] = true
	}
	if m.written != nil && flags&^before != 0 {
		m.written[entry&^(pageSize-1)] = true
	}
}

func (m *shadowModel) useLog() {
	switch {
	case m.written == nil:
		m.written = map[memory.GPA]bool{}
		require.NoError(m.t, m.log.Start())
	case m.IntN(4) == 0:
		m.written = nil
		require.NoError(m.t, m.log.Stop())
	default:
		require.NoError(m.t, m.log.Harvest(func(g memory.GPA) { delete(m.written, g) }))
		require.Empty(m.t, m.written, "pages that the log has missed")
	}
}

func TestShadowAgreesWithTwoWalks(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := &shadowModel{nestedMachine: newNestedMachine(t), Rand: rand.New(rand.NewPCG(seed, 0))}
			m.log, _ = m.NewDirtyLog("test")
			for range 6000 {
				switch n := m.IntN(400); {
				case n < 20:
					m.changeTable()
				case n < 70:
					m.flushL2()
					m.unflushed = false
				case n < 80:
					m.useLog()
				case n < 90:
					m.storeByDevice(memory.GPA(m.anyPage()), m.Uint64())
				case n == 90 && seed%2 == 0:
					m.evictAll(memory.Compress)
				case n == 91 && seed%4 != 1:
					require.NoError(t, m.Discard(memory.GPA(m.anyPage()), pageSize))
				case n == 92:
					m.Reclaimer().Scan(seed%4 == 3)
				default:
					m.accessL2()
				}
			}
			require.Greater(t, m.fills, 500)
		})
	}
}

func TestShadowKeepsUnchangedEntries(t *testing.T) {
	m := newNestedMachine(t)
	m.store(l1PT, 2*mib|l1Write)
	m.access(l1Root, 0, true)
	m.flushL2()
	require.Zero(t, m.state.Stale.Load(), "a flush without a change needs no Sync")
	m.store(l1PT+8, 4*mib|l1Write)
	require.NotZero(t, m.state.Stale.Load())
	m.flushL2()
	m.access(l1Root, 0, true)
	require.Equal(t, 1, m.fills)
}

func TestWorkingSetIncludesL2(t *testing.T) {
	m := newNestedMachine(t)
	const hot, cold = 2 * mib, 4 * mib
	m.store(l1PT, hot|l1Write)
	m.store(l1PT+8, cold|l1Write)
	*m.access(l1Root, pageSize, true) = 1
	for range memory.ColdAge + 2 {
		*m.access(l1Root, 0, true) = 1
		m.Reclaimer().Scan(false)
	}
	m.ForgetFresh()
	m.Reclaimer().Evict(memory.Compress, memory.ColdAge, 1<<20)
	m.is(t, hot, memory.Present)
	m.is(t, l1PT, memory.Present)
	m.is(t, cold, memory.Compressed)
}

// With the processor's own log, a harvest only clears dirty flags.
func TestCleanRevokesWritesOfL2AndTheLoop(t *testing.T) {
	m := newNestedMachine(t)
	m.store(l1PT, 2*mib|l1Write)
	m.access(l1Root, 0, true)
	walker := m.table.Walker()
	require.NotZero(t, walker.Page(2*mib, true))
	require.NoError(t, m.table.Clean(2*mib, pageSize))
	m.table.Flush()
	require.Zero(t, walker.Page(2*mib, true))
	require.True(t, m.shadow.Touch(2*mib, memory.Write))
	require.NotZero(t, walker.Page(2*mib, true))
	m.access(l1Root, 0, true)
	require.Equal(t, 2, m.fills)
}

func TestShadowUsesNoDeviceMemoryAsTable(t *testing.T) {
	m := newNestedMachine(t)
	require.NoError(t, m.table.Map(gib, 1<<40, memory.Page4K, memory.Read|memory.Write, memory.Uncacheable))
	require.Equal(t, memory.Translation{Outcome: memory.Reserved}, m.shadow.Translate(gib, 0, memory.Read))
	require.False(t, m.shadow.Touch(gib, memory.Read))
}

// Each of L1's roots is a table that refers to itself, so one page is mapped at every address. Model panics if a
// table is freed that the processor may still walk.
func TestShadowStaysWithinItsBudget(t *testing.T) {
	arena := newArena(t, 16*mib)
	model := memory.NewModel(arena, 1, 1)
	table, _ := newNPT(t, model)
	table.Track(model)
	var mu sync.Mutex
	table.OnFlush(func() {
		mu.Lock()
		defer mu.Unlock()
		model.Flushed(0, 0)
		model.Enter(0, 0, table.Generation())
	})
	s, err := memory.NewSpace(model, table, []memory.Slot{ram(0, 2*mib)}, 0)
	require.NoError(t, err)
	shadow, err := table.NewShadow(&npt.Guest{PhysAddrBits: 40}, shadowBudget, new(memory.ShadowState))
	require.NoError(t, err)
	s.AttachShadow(shadow)
	require.NoError(t, s.Fault(0, memory.Write))
	for g := memory.GPA(0); g < mib; g += 8 {
		s.CompareAndSwap64(g, 0, uint64(g&^(pageSize-1))|l1Write)
	}
	table.Flush()
	var vcpus sync.WaitGroup
	for range 4 {
		vcpus.Go(func() {
			for i := range 500 {
				key := rand.Uint64N(mib/pageSize) * pageSize
				got, _ := shadow.Fill(key, memory.GPA(rand.Uint64N(1<<36)*pageSize), memory.Read, nothingExcluded)
				if got.Refused() || got.GPA != memory.GPA(key) || table.Tables() > shadowBudget {
					t.Errorf("root %#x gives %+v, with %d bytes of tables", key, got, table.Tables())
				}
				if i%50 == 0 {
					shadow.Sync()
				}
			}
		})
	}
	vcpus.Wait()
	require.NoError(t, s.Close())
	table.OnFlush(nil)
	model.Flushed(0, 0)
	shadow.Close()
	require.NoError(t, table.Close())
	require.Zero(t, arena.InUse())
}

// The reclaimer walks a chunk's entries under the table's lock.
func TestAliasesOfOneChunkAreBounded(t *testing.T) {
	const aliases = 17_000
	m := newNestedMachine(t)
	for i := range memory.GPA(512) {
		m.store(l1PD+8*i, l1PT|l1Write)
		m.store(l1PT+8*i, 2*mib|l1Write)
	}
	for i := range memory.GPA(aliases) {
		m.access(l1Root, i*pageSize, false)
	}
	m.flushL2()
	m.access(l1Root, 0, false)
	m.access(l1Root, (aliases-1)*pageSize, false)
	require.Equal(t, aliases+1, m.fills, "only the first is mapped anew")
}
