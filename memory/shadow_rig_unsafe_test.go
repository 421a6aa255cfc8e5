package memory_test

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/npt"
)

// Bits of L1's entries (APM volume 2, section 5.3).
const (
	l1Read, l1Write             = 5, 7
	l1Accessed, l1Dirty         = 1 << 5, 1 << 6
	l1Large                     = 1 << 7
	l1Root, l1PDPT, l1PD        = 0x1000, 0x2000, 0x3000
	l1PT                        = 0x4000
	l1RAM, shadowBudget         = 6 * mib, 2 * mib
	nothingExcluded             = ^memory.GPA(0)
	notNested            uint64 = 1<<64 - 1
)

// nestedMachine is a dynamic VM with a hypervisor in it, on a processor whose TLB forgets only what it must.
type nestedMachine struct {
	*pager
	t      *testing.T
	shadow *memory.Shadow
	state  memory.ShadowState
	roots  map[uint64]memory.ShadowRoot
	tlb    map[tlbKey]memory.HPA
	ack    uint64
	fills  int
}

type tlbKey struct {
	key   uint64
	page  memory.GPA
	write bool
}

func newNestedMachine(t *testing.T) *nestedMachine {
	m := &nestedMachine{pager: newPager(t, ram(0, l1RAM)), t: t, roots: map[uint64]memory.ShadowRoot{}, tlb: map[tlbKey]memory.HPA{}}
	var err error
	m.shadow, err = m.table.NewShadow(&npt.Guest{PhysAddrBits: 40}, shadowBudget, &m.state)
	require.NoError(t, err)
	m.AttachShadow(m.shadow)
	m.table.OnFlush(func() {
		if g := m.table.Generation(); g != m.ack {
			m.ack = g
			clear(m.tlb)
		}
	})
	t.Cleanup(func() {
		m.shadow.Close()
		m.end(t)
	})
	m.store(l1Root, l1PDPT|l1Write)
	m.store(l1PDPT, l1PD|l1Write)
	m.store(l1PD, l1PT|l1Write)
	return m
}

// access is one by L1, or by L2 under a key. The word is nil if L1 gets a fault.
func (m *nestedMachine) access(key uint64, g memory.GPA, write bool) *uint64 {
	at := tlbKey{key, g &^ (pageSize - 1), write}
	h, ok := m.tlb[at]
	switch {
	case ok:
	case key == notNested:
		h = m.touch(m.t, at.page, write)
	default:
		if h, ok = m.walkShadow(at); !ok {
			return nil
		}
	}
	m.tlb[at] = h
	return (*uint64)(m.arena.Pointer(h + memory.HPA(g-at.page)))
}

func (m *nestedMachine) walkShadow(at tlbKey) (memory.HPA, bool) {
	access := memory.Read
	if at.write {
		access |= memory.Write
	}
	for range 8 {
		c := m.cpu
		c.root = m.state.Empty
		if root := m.roots[at.key]; root.HPA != 0 && root.Epoch == m.state.Epoch.Load() {
			c.root = root.HPA
		}
		if h, ok := c.access(at.page, at.write); ok {
			return h, true
		}
		switch t, root := m.shadow.Fill(at.key, at.page, access, nothingExcluded); t.Outcome {
		case memory.Translated:
			m.roots[at.key] = root
			m.fills++
		case memory.MissingTable:
			require.NoError(m.t, m.Fault(t.GPA, memory.Read))
		case memory.MissingPage:
			require.NoError(m.t, m.Fault(t.GPA, access))
		default:
			return 0, false
		}
	}
	require.Fail(m.t, "L2 makes no progress", "%+v", at)
	return 0, false
}

// store is a write by L1's processor, and storeByDevice one by DMA.
func (m *nestedMachine) store(g memory.GPA, v uint64) { *m.access(notNested, g, true) = v }

func (m *nestedMachine) storeByDevice(g memory.GPA, v uint64) {
	require.NoError(m.t, m.WriteAt(binary.LittleEndian.AppendUint64(nil, v), g))
}

func (m *nestedMachine) load(g memory.GPA) uint64 {
	var word [8]byte
	require.NoError(m.t, m.ReadAt(word[:], g))
	return binary.LittleEndian.Uint64(word[:])
}

// flushL2 is L1's flush, as a run loop does it.
func (m *nestedMachine) flushL2() {
	if m.state.Stale.Load() != 0 {
		m.shadow.Sync()
	}
	for at := range m.tlb {
		if at.key != notNested {
			delete(m.tlb, at)
		}
	}
}

// walkL1 translates by L1's tables alone. entry is the address of the last one used.
func (m *nestedMachine) walkL1(key uint64, g memory.GPA, write bool) (to, entry memory.GPA, ok bool) {
	e := key
	for shift := 39; ; shift -= 9 {
		entry = memory.GPA(e&addressMask) + g>>shift%512*8
		if e = m.load(entry); e&1 == 0 || write && e&2 == 0 {
			return 0, 0, false
		}
		if shift == 12 || e&l1Large != 0 {
			return memory.GPA(e&addressMask) + g%(1<<shift), entry, true
		}
	}
}
