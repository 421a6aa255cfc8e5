package node

// lendStep is what the memory for a cluster's VMs is rounded down to.
const lendStep = 2 << 20

// Lends is the memory that the node has for VMs of a cluster: what its own VMs leave, also
// those that are off.
func (n *Node) Lends() uint64 {
	left := n.Memory().Free
	for _, v := range n.VMs() {
		v.mu.Lock()
		holds := v.holds
		v.mu.Unlock()
		switch {
		case v.guest != nil && holds:
			left += v.def().Memory
		case v.guest == nil && !holds:
			left -= min(left, v.def().Memory)
		}
	}
	return left &^ (lendStep - 1)
}
