package nucleus

import "math/bits"

// Node is a part of the machine whose CPUs reach its memory soonest.
type Node struct {
	CPUs         []int
	Memory, Free uint64 // bytes of RAM
	// Distance has the distance of each node's memory from these CPUs; their own memory has 10.
	Distance []int
}

// Nodes returns the NUMA nodes that the firmware names; nil if there is only one.
func Nodes() []Node {
	all := make([]Node, numa.count)
	for i := range all {
		n := &all[i]
		n.Free = numa.free[i].Load() * pageSize
		for w := range numa.cpus[i] {
			for m := numa.cpus[i][w].Load(); m != 0; m &= m - 1 {
				n.CPUs = append(n.CPUs, w*64+bits.TrailingZeros64(m))
			}
		}
		for _, d := range numa.distance[i][:numa.count] {
			n.Distance = append(n.Distance, int(d))
		}
	}
	for i := range bootInfo.ranges[:bootInfo.nRanges] {
		r := &bootInfo.ranges[i]
		for j := range numa.ranges[:numa.nRanges] {
			part := &numa.ranges[j]
			if from, to := max(r.from, part.from), min(r.to, part.to); r.kind == e820RAM && from < to && numa.count != 0 {
				all[numa.rangeOf[j]].Memory += uint64(to - from)
			}
		}
	}
	return all
}
