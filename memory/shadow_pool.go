package memory

// shadowTable is one table of a shadow. It takes three frames: what the processor walks, and for each
// entry its source and its links.
type shadowTable struct {
	frames  [3]HPA
	entries *node
	sources *[entryCount]uint64
	// links chain the entries that map the same page. For a table, next is its id.
	links *[entryCount]shadowLink

	id             uint32
	level          int
	used, children int    // the number of entries, and how many of them lead to a table
	flags          uint64 // L1's accessed and dirty flags

	parent *shadowTable
	index  uint64 // in parent
	key    uint64 // of a root

	mirrors bool // false below one of L1's large pages
	source  GPA  // L1's table
}

// detach takes the table out of its parent, if it has one.
func (n *shadowTable) detach() {
	if p := n.parent; p != nil {
		p.entries[n.index].Store(0)
		p.used, p.children, n.parent = p.used-1, p.children-1, nil
	}
}

// agrees reports whether entry i is still right for an entry of L1. L1's entry may only have gained accessed and dirty
// flags.
func (n *shadowTable) agrees(i, source uint64) bool { return n.sources[i]|source&n.flags == source }

const (
	// shadowTableBytes is what a table takes of the budget: its frames, and a fourth for the heap.
	shadowTableBytes = 4 * uint64(Page4K)
	// minShadowTables is enough for the pages of one instruction.
	minShadowTables = 128
	// recycleShare says that one flush frees an eighth of the tables, and maxRecycle bounds its work.
	recycleShare, maxRecycle = 8, 64
)

// shadowPool allocates the tables of a Shadow within its budget.
type shadowPool struct {
	table   *Table
	limit   int
	tables  []*shadowTable // by id; nil for 0, and for retired and free ones
	free    []uint32       // ids
	retired []*shadowTable // a CPU may still walk them
	live    int
	hand    int // the id after which victim continues
}

func (p *shadowPool) init(t *Table, budget uint64) {
	const maxID = 1<<(32-levelBits) - 1 // see shadowLink
	p.table, p.tables = t, []*shadowTable{nil}
	p.limit = int(min(max(budget/shadowTableBytes, minShadowTables), maxID))
}

// take returns an empty table; nil if the budget or the host's memory is used up.
func (p *shadowPool) take() *shadowTable {
	if len(p.free) == 0 {
		if len(p.tables) > p.limit {
			return nil
		}
		p.free, p.tables = append(p.free, uint32(len(p.tables))), append(p.tables, nil)
	}
	n := &shadowTable{id: p.free[0]}
	for i := range n.frames {
		var err error
		if n.frames[i], err = p.table.newTable(); err != nil {
			p.freeFrames(n.frames[:i])
			return nil
		}
	}
	n.mapFrames(p.table)
	p.free, p.tables[n.id] = p.free[1:], n
	p.live++
	return n
}

func (p *shadowPool) has(n *shadowTable) bool { return p.tables[n.id] == n }

func (p *shadowPool) retire(n *shadowTable) {
	p.tables[n.id], p.retired = nil, append(p.retired, n)
	p.live--
	if t := p.table; t.watch != nil {
		t.watch.retired(n.frames[0], t.generation.Load()+1)
	}
}

func (p *shadowPool) takeRetired() []*shadowTable {
	retired := p.retired
	p.retired = nil
	return retired
}

// release frees tables that no CPU can walk any more.
func (p *shadowPool) release(retired []*shadowTable) {
	for _, n := range retired {
		p.freeFrames(n.frames[:])
		p.free = append(p.free, n.id)
	}
}

func (p *shadowPool) freeFrames(frames []HPA) {
	for _, h := range frames {
		p.table.freeTable(h)
	}
}

// victim returns the next table to recycle, or nil when enough are retired. Only a table without children is taken. IDs
// are reused in order, so it is roughly the oldest such table.
func (p *shadowPool) victim() *shadowTable {
	if len(p.retired) >= min(p.live/recycleShare, maxRecycle) {
		return nil
	}
	for {
		p.hand = (p.hand + 1) % len(p.tables)
		if n := p.tables[p.hand]; n != nil && n.children == 0 {
			return n
		}
	}
}
