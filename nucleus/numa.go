package nucleus

import "sync/atomic"

// A machine with several nodes: each has memory that its own CPUs reach soonest. The
// firmware's SRAT says which CPUs and which memory belong together, in proximity domains,
// and the SLIT how far they are from each other (ACPI specification 6.5, sections 5.2.16
// "System Resource Affinity Table" and 5.2.17 "System Locality Information Table").

const (
	maxNodes      = 16
	maxNodeRanges = 64
	nearNode      = 10 // the distance of a node from itself
	farNode       = 20 // of others where there is no SLIT
)

var numa struct {
	found    uint32 // while the tables are read
	count    uint32 // 0: there is one node, or frames are not sorted yet
	domains  [maxNodes]uint32
	nRanges  uint32
	ranges   [maxNodeRanges]struct{ from, to phys }
	rangeOf  [maxNodeRanges]uint32
	nCPU     uint32
	apicIDs  [MaxCPUs]uint32
	cpuOf    [MaxCPUs]uint32
	slit     uintptr
	distance [maxNodes][maxNodes]uint8
	// order are all nodes by their distance from one, itself first.
	order [maxNodes][maxNodes]uint32
	cpus  [maxNodes][MaxCPUs / 64]atomic.Uint64 // as idleMask
	free  [maxNodes]atomic.Uint64               // frames
}

// nodeOfDomain returns the number of a proximity domain, a new one if need be.
func nodeOfDomain(domain uint32) (n uint32, ok bool) {
	for n < numa.found && numa.domains[n] != domain {
		n++
	}
	if n == maxNodes {
		return 0, false
	}
	if n == numa.found {
		numa.domains[n] = domain
		numa.found++
	}
	return n, true
}

func readSRAT(t, n uintptr) {
	const enabled = 1 << 0
	for off := uintptr(48); off+2 <= n; {
		kind, size := load8(t+off), uintptr(load8(t+off+1))
		if size < 2 || off+size > n {
			return
		}
		e := t + off
		switch {
		case kind == 0 && size >= 16 && load32(e+4)&enabled != 0: // processor, by its APIC ID
			domain := uint32(load8(e+2)) | uint32(load8(e+9))<<8 | uint32(load8(e+10))<<16 | uint32(load8(e+11))<<24
			addNodeCPU(domain, uint32(load8(e+3)))
		case kind == 2 && size >= 24 && load32(e+12)&enabled != 0: // by its x2APIC ID
			addNodeCPU(load32(e+4), load32(e+8))
		case kind == 1 && size >= 40 && load32(e+28)&enabled != 0:
			addNodeMemory(load32(e+2), phys(load64(e+8)), phys(load64(e+16)))
		}
		off += size
	}
}

func addNodeCPU(domain, id uint32) {
	if node, ok := nodeOfDomain(domain); ok && numa.nCPU < MaxCPUs {
		numa.apicIDs[numa.nCPU], numa.cpuOf[numa.nCPU] = id, node
		numa.nCPU++
	}
}

func addNodeMemory(domain uint32, from, bytes phys) {
	if bytes == 0 || from+bytes < from {
		return
	}
	if node, ok := nodeOfDomain(domain); ok && numa.nRanges < maxNodeRanges {
		numa.ranges[numa.nRanges].from, numa.ranges[numa.nRanges].to = from, from+bytes
		numa.rangeOf[numa.nRanges] = node
		numa.nRanges++
	}
}

// readSLIT notes the distances. Domains are its indices.
func readSLIT() {
	size := uint64(0)
	if numa.slit != 0 {
		size = load64(numa.slit + 36)
		if n := uint64(load32(numa.slit + 4)); size > 1<<12 || 44+size*size > n {
			size = 0
		}
	}
	for a := uint32(0); a < numa.count; a++ {
		for b := uint32(0); b < numa.count; b++ {
			d := uint8(farNode)
			if x, y := uint64(numa.domains[a]), uint64(numa.domains[b]); x < size && y < size {
				d = load8(numa.slit + 44 + uintptr(x*size+y))
			}
			if a == b {
				d = nearNode
			}
			numa.distance[a][b] = d
		}
	}
}

// orderNodes sorts the nodes by their distance from each.
func orderNodes() {
	for a := uint32(0); a < numa.count; a++ {
		o, d := &numa.order[a], &numa.distance[a]
		for i := uint32(0); i < numa.count; i++ {
			j := i
			for j > 0 && (i == a || o[j-1] != a && d[i] < d[o[j-1]]) {
				o[j] = o[j-1]
				j--
			}
			o[j] = i
		}
	}
}

// initNodes sorts frames and CPUs by their nodes, once the tables are read. A machine with
// one node has none of this.
func initNodes() {
	if numa.found < 2 || numa.nRanges == 0 {
		return
	}
	numa.count = numa.found
	readSLIT()
	orderNodes()
	var old [maxOrder + 1]phys
	old, freeHead[0] = freeHead[0], old
	for o := range old {
		for p := old[o]; p != 0; {
			next := links(p).next
			*headByte(p) = 0
			sortFree(p, uint(o))
			p = next
		}
	}
}

// sortFree puts a block where its node's are, in parts if it has several.
func sortFree(p phys, order uint) {
	for end := p + phys(pageSize)<<order; p < end; {
		o := order
		for o > 0 && (p&(phys(pageSize)<<o-1) != 0 || p+phys(pageSize)<<o > end || nodeOf(p) != nodeOf(p+phys(pageSize)<<o-1)) {
			o--
		}
		pushFree(p, o)
		numa.free[nodeOf(p)].Add(1 << o)
		p += phys(pageSize) << o
	}
}

// nodeOf returns the node that memory belongs to, 0 if the tables do not say.
func nodeOf(p phys) uint32 {
	if numa.count != 0 {
		for i := uint32(0); i < numa.nRanges; i++ {
			if r := &numa.ranges[i]; p >= r.from && p < r.to {
				return numa.rangeOf[i]
			}
		}
	}
	return 0
}

// join notes to which node a CPU belongs that has come up.
func (c *CPU) join() {
	for i := uint32(0); numa.count != 0 && i < numa.nCPU; i++ {
		if numa.apicIDs[i] == c.apicID {
			c.node = numa.cpuOf[i]
		}
	}
	numa.cpus[c.node][c.number/64].Or(1 << (c.number % 64))
}

// here is the node of the calling CPU.
func here() uint32 {
	if numa.count == 0 {
		return 0
	}
	return thisCPU().node
}
