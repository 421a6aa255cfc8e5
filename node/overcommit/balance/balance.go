package balance

import (
	"cmp"
	"slices"
	"time"
)

// Node is what the VMs share. All amounts are bytes.
type Node struct {
	Now time.Duration // since any fixed moment
	// Pool is the RAM beyond all reservations, and Free what is unused of it.
	Pool, Free uint64
	// Reclaiming says that the node is taking memory back.
	Reclaiming bool
}

// VM is one VM as it is now.
type VM struct {
	Reserved uint64 // RAM that it has in any case
	Size     uint64 // of the guest's RAM, with what is hot-added
	Max      uint64
	Buffer   uint64 // percent
	Weight   uint64

	// What the host measures. Refaulted and Stalled only rise.
	Resident, Active, Swapped, Refaulted uint64
	Stalled                              time.Duration

	// What the guest says, and may lie about. Available and SwapIn count only if Fresh.
	Fresh             bool
	Available, SwapIn uint64
	Balloon           uint64
	Deflates          bool // it takes pages back from the balloon before it kills a process
	CanHotAdd         bool
	Requested         uint64 // the size that it was asked to have

	Last Plan // the zero value at first
}

// Plan is the result for one VM, and what the next round needs to know.
type Plan struct {
	Demand  uint64 // what it needs, with its buffer
	Target  uint64 // its share of RAM
	Balloon uint64 // what the guest is asked to give
	Size    uint64 // what the guest is asked to have
	// ClaimsShare says that it refaults, so that it keeps even its idle pages within its target.
	ClaimsShare bool

	history history
}

// Balance is called once a second, and gives a plan for each VM.
func Balance(n Node, vms []VM) []Plan {
	plans := make([]Plan, len(vms))
	for i := range vms {
		plans[i] = vms[i].Last
		plans[i].watch(n.Now, &vms[i])
		plans[i].follow(n.Now, vms[i].need())
	}
	share(n.Pool, vms, plans)
	for i := range vms {
		plans[i].sizeBalloon(&n, &vms[i])
		plans[i].Size = vms[i].wantedSize(plans[i].Balloon)
	}
	return plans
}

// used is what the guest cannot give up; 0 if that is not known.
func (v *VM) used() uint64 {
	if !v.Fresh {
		return 0
	}
	return less(less(v.Size, v.Balloon), v.Available)
}

func (v *VM) buffered(n uint64) uint64 { return n + n/100*v.Buffer }

// need is the demand before smoothing. Active protects a busy page cache, which the guest calls available.
func (v *VM) need() uint64 {
	return max(min(v.buffered(max(v.used(), v.Active)), max(v.Size, v.Requested)), v.Reserved)
}

// share gives each VM its reservation, and of the pool a weighted max-min share up to its demand.
func share(pool uint64, vms []VM, plans []Plan) {
	wants := func(i int) uint64 { return less(plans[i].Demand, vms[i].Reserved) }
	order, weights := make([]int, len(vms)), uint64(0)
	for i := range vms {
		order[i], weights = i, weights+vms[i].Weight
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(wants(a)/vms[a].Weight, wants(b)/vms[b].Weight) })
	for _, i := range order {
		part := min(wants(i), pool/weights*vms[i].Weight)
		plans[i].Target = vms[i].Reserved + part
		pool, weights = pool-part, weights-vms[i].Weight
	}
}

// less is a-b, and not below 0.
func less(a, b uint64) uint64 { return a - min(a, b) }
