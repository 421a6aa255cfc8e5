package place

import "ringo/memory/backing"

// Dynamic is what a dynamic VM has beside VM.Memory, in bytes.
type Dynamic struct {
	Min    uint64 // of the guest's RAM
	Device uint64 // the part of VM.Memory that is not the guest's RAM
	Demand uint64
	// Held is its grant on its Last node. Only Balance needs it.
	Held backing.Amounts
}

// Free is what the node has not granted.
func (n *Node) Free() backing.Amounts {
	return backing.Amounts{RAM: n.Memory, Swap: n.Swap, Unbacked: n.Unbacked}.Minus(n.used())
}

func (n *Node) used() backing.Amounts {
	return backing.Amounts{RAM: n.UsedMemory, Swap: n.UsedSwap, Unbacked: n.UsedUnbacked}
}

func (n *Node) setUsed(a backing.Amounts) {
	n.UsedMemory, n.UsedSwap, n.UsedUnbacked = a.RAM, a.Swap, a.Unbacked
}

// Grant is how the node would back a VM, whether or not it has that RAM.
func (n *Node) Grant(v *VM) backing.Amounts {
	d := v.Dynamic
	if d == nil {
		return backing.Amounts{RAM: v.Memory}
	}
	size := v.Memory - d.Device
	return backing.Back(backing.Need{Size: size, Min: min(d.Min, size), Device: d.Device}, n.Free())
}

// held is the VM's grant on its Last node.
func (v *VM) held() backing.Amounts {
	if v.Dynamic == nil {
		return backing.Amounts{RAM: v.Memory}
	}
	return v.Dynamic.Held
}

// wanted is the VM's demand beyond a grant.
func (v *VM) wanted(g backing.Amounts) uint64 {
	if v.Dynamic == nil {
		return 0
	}
	return v.Dynamic.Demand - min(v.Dynamic.Demand, g.RAM)
}

// memoryLoadWith is the demand on the node's RAM with one more VM, in thousandths. A reservation
// counts in full, since it is never lent.
func (n *Node) memoryLoadWith(v *VM) uint64 {
	g := n.Grant(v)
	return permille(n.UsedMemory+n.Wanted+g.RAM+v.wanted(g), n.Memory)
}
