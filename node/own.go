package node

import "time"

// OwnUse is what a node uses for itself.
type OwnUse struct {
	CPU, DriverCPU       time.Duration // since it has started, over all CPUs
	Memory, DriverMemory uint64        // bytes
}

// OwnUse measures Ringo and its driver VMs.
func (n *Node) OwnUse() OwnUse {
	drivers := n.DriverVMs.Usage()
	u := OwnUse{DriverMemory: drivers.Memory}
	u.DriverCPU = time.Duration(float64(drivers.Ticks) / float64(max(n.TSCHz(), 1)) * float64(time.Second))
	if n.host.OwnUse == nil {
		u.Memory = n.Memory.Usage().Heap.Used
		return u
	}
	u.CPU, u.Memory = n.host.OwnUse()

	// The CPUs' counters are not read at one instant, so their sum can fall a little. A counter must not.
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ownCPU = max(n.ownCPU, u.CPU)
	u.CPU = n.ownCPU
	return u
}
