package route

import (
	"cmp"
	"iter"
	"maps"
	"slices"
)

// Key is the reservation key of a direct route. Its upper bits are 01, which sets it apart from the
// keys of whole-LUN disks; then come 14 bits of the cluster's ID, the node's number, and the
// route's. Node 0 is whoever is adding the LUN to a pool.
func Key(cluster uint64, node uint16, number uint32) uint64 {
	return 1<<62 | cluster>>1&(1<<14-1)<<48 | uint64(node)<<32 | uint64(number)
}

// sortedKeys visits a map in an order that a simulation can repeat.
func sortedKeys[K cmp.Ordered, V any](m map[K]V) iter.Seq[K] {
	return slices.Values(slices.Sorted(maps.Keys(m)))
}
