package memory

import (
	"fmt"
	"sync"
	"sync/atomic"
)

// Shadow holds the shadow stage-2 tables of a VM that runs a hypervisor (L1). Each combines one of L1's
// stage-2 tables with the VM's Table, and so maps the addresses of an inner guest (L2) to host frames.
//
// A shadow is a cache of both, with one rule for each:
//
//   - It never allows more than the Table. Entries are made under Table.change, and Table.edit
//     restricts them with the entry that they came from. So Table.Flush covers them. Isolation
//     rests on this rule alone.
//   - After Sync it agrees with L1's tables. A page of those is either write-protected or stale, and
//     Sync compares the stale ones with the entries that were used.
//
// A key names one of L1's tables together with its format; GuestFormat decodes it.
type Shadow struct {
	table  *Table
	format GuestFormat
	state  *ShadowState
	// logWrite marks a page in the dirty logs.
	logWrite func(GPA)
	// slotKind tells from the VM's slots what is behind an address.
	slotKind func(GPA) PageKind

	// flushing serializes Sync and recycling, which release Table.change while they flush.
	flushing sync.Mutex

	// Guarded by Table.change.
	pool    shadowPool
	roots   map[uint64]*shadowTable
	orphans []*shadowTable
	sources map[GPA]map[*shadowTable]struct{} // by the page of L1 that they mirror

	chunks shadowIndex
	stale  staleSet
}

// ShadowState is what run loops read of a Shadow. It holds no pointer.
type ShadowState struct {
	// Stale is not 0 if a TLB flush by L1 needs Sync.
	Stale atomic.Uint32
	// Epoch rises before the Table's generation does when a root is recycled.
	Epoch atomic.Uint64
	// Empty is a root that maps nothing, for an entry whose shadow is not known.
	Empty HPA
}

// ShadowRoot is the shadow of one key. It is valid while ShadowState.Epoch is unchanged.
type ShadowRoot struct {
	Key, Epoch uint64
	HPA        HPA
}

// ShadowBudget returns the host memory for the shadows of a VM with that much RAM. It is enough to map all of the RAM
// once in pages of 4 KiB.
func ShadowBudget(ram uint64) uint64 { return ram/128 + 2<<20 }

// NewShadow gives the table its Shadow, before a vCPU runs. state is zeroed, and outlives the Shadow.
func (t *Table) NewShadow(f GuestFormat, budget uint64, state *ShadowState) (*Shadow, error) {
	empty, err := t.newTable()
	if err != nil {
		return nil, fmt.Errorf("empty shadow table: %w", err)
	}
	state.Empty = empty
	s := &Shadow{
		table: t, format: f, state: state, logWrite: func(GPA) {}, slotKind: func(GPA) PageKind { return RAM },
		roots: map[uint64]*shadowTable{}, sources: map[GPA]map[*shadowTable]struct{}{},
	}
	s.pool.init(t, budget)
	s.stale.pages, s.stale.flag = map[GPA]struct{}{}, &state.Stale
	t.change.Lock()
	defer t.change.Unlock()
	t.shadow.Store(s)
	return s, nil
}

// Close frees the shadows. No vCPU runs any more.
func (s *Shadow) Close() {
	t := s.table
	t.change.Lock()
	defer t.change.Unlock()
	t.shadow.Store(nil)
	for _, n := range s.pool.tables {
		if n != nil {
			s.dropTable(n)
		}
	}
	s.stale.close()
	s.pool.release(s.pool.takeRetired())
	t.freeTable(s.state.Empty)
}

// AttachShadow connects the Shadow of the Space's stage-2 table, before a vCPU or a dirty log runs. The logs then see
// L2's writes, and the Shadow sees the devices' writes.
func (s *Space) AttachShadow(shadow *Shadow) {
	shadow.logWrite = func(g GPA) {
		if s.logs.running() {
			s.logs.markLogs(s.slots.home(g), uint64(Page4K))
		}
	}
	shadow.slotKind = func(g GPA) PageKind {
		switch sl, _ := s.visibleSlot(g); {
		case sl == nil:
			return NoMemory
		case sl.ReadOnly:
			return ROM
		}
		return RAM
	}
	s.logs.attach(shadow)
}

// PageKind is what L1 finds behind an address that it has given for a table or a control structure.
type PageKind uint8

const (
	RAM      PageKind = iota
	ROM               // drops writes
	NoMemory          // reads as all ones, and drops writes. Devices count as that.
)

// PageKind returns what is behind g, whether or not it is mapped.
func (s *Shadow) PageKind(g GPA) PageKind {
	s.table.change.Lock()
	defer s.table.change.Unlock()
	return s.kind(g)
}

func (s *Shadow) kind(g GPA) PageKind {
	if p := s.table.walker.leaf(g); p.slot != nil && !s.table.walker.isRAM(p) {
		return NoMemory
	}
	return s.slotKind(g)
}

// Touch sets the accessed and dirty flags of a page of RAM, as the processor would at an access, so that Walker.Page
// finds the page. It reports false if the page needs a stage-2 fault first.
func (s *Shadow) Touch(g GPA, access Prot) bool {
	t := s.table
	t.change.Lock()
	defer t.change.Unlock()
	p := t.walker.leaf(g)
	if !t.walker.isRAM(p) || access&^t.format.prot(p.entry) != 0 {
		return false
	}
	s.use(p, g, access)
	return true
}

// use records an access that bypasses the Table, in the Table's flags and in the dirty logs. Since the dirty flag is
// set, Table.Clean later revokes the shadow's right to write, and the next write is logged again.
func (s *Shadow) use(p leaf, g GPA, access Prot) {
	flags := s.table.format.Accessed
	if access&Write != 0 {
		flags |= s.table.format.Dirty
		s.logWrite(g &^ pageMask)
	}
	if flags&^p.entry != 0 {
		p.slot.Or(flags)
	}
}
