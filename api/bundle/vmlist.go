package bundle

import (
	"hash/maphash"
	"iter"
	"slices"
	"sync/atomic"
)

// vmList is the array of a generated bundle's VMs, with a key for each VM. It
// keeps the cost of changing one VM almost independent of the number of VMs.
type vmList struct {
	vms  []VM
	keys []vmKey
	// taken says that a derived bundle has appended to the arrays. Only the
	// first may do that without a copy.
	taken atomic.Bool
}

// vmKey summarizes what a search compares. A scan of the keys reads contiguous
// memory, while a scan of the VMs has several cache misses for each.
type vmKey struct {
	name uint64 // a hash
	macs macFilter
}

// macFilter has one bit, chosen by a hash, for each MAC address of a set.
type macFilter uint64

var keySeed = maphash.MakeSeed()

func filterOf(mac string) macFilter {
	return 1 << (maphash.String(keySeed, mac) % 64)
}

func keyOf(v *VM) vmKey {
	key := vmKey{name: maphash.String(keySeed, v.Name)}
	for _, mac := range v.statedMACs() {
		key.macs |= filterOf(mac)
	}
	return key
}

func keysOf(vms []VM) []vmKey {
	keys := make([]vmKey, len(vms))
	for i := range vms {
		keys[i] = keyOf(&vms[i])
	}
	return keys
}

// keys returns the keys of b.VMs. It returns nil if b was parsed, or if its VMs
// have been replaced.
func (b *Bundle) keys() []vmKey {
	l := b.list
	if l == nil || len(b.VMs) == 0 || len(l.vms) != len(b.VMs) || &l.vms[0] != &b.VMs[0] {
		return nil
	}
	return l.keys
}

// replaceVMs puts with in the place of VMs[start:end]. b is a copy of a bundle,
// and the original stays as it is.
func (b *Bundle) replaceVMs(start, end int, with []VM) {
	keys := b.keys()
	next := &vmList{}
	if keys != nil && start == len(keys) && !b.list.taken.Swap(true) {
		next.vms = append(b.list.vms, with...)
		next.keys = append(keys, keysOf(with)...)
	} else {
		if keys == nil {
			keys = keysOf(b.VMs)
		}
		next.vms = slices.Concat(b.VMs[:start], with, b.VMs[end:])
		next.keys = slices.Concat(keys[:start], keysOf(with), keys[end:])
	}
	b.VMs = slices.Clip(next.vms)
	b.list = next
}

// VMIndex returns the index in VMs of the VM with a name, or -1.
func (b *Bundle) VMIndex(name string) int {
	keys := b.keys()
	hash := maphash.String(keySeed, name)
	for i := range b.VMs {
		if (keys == nil || keys[i].name == hash) && b.VMs[i].Name == name {
			return i
		}
	}
	return -1
}

// vmsStating yields the VMs that state one of the MAC addresses.
func (b *Bundle) vmsStating(macs []string) iter.Seq[*VM] {
	return func(yield func(*VM) bool) {
		if len(macs) == 0 {
			return
		}
		var wanted macFilter
		for _, mac := range macs {
			wanted |= filterOf(mac)
		}
		keys := b.keys()
		for i := range b.VMs {
			if keys != nil && keys[i].macs&wanted == 0 {
				continue
			}
			if v := &b.VMs[i]; v.statesMAC(macs) && !yield(v) {
				return
			}
		}
	}
}

// statedMACs returns what the NICs list in mac and extra-macs.
func (v *VM) statedMACs() []string {
	var macs []string
	for _, n := range v.NICs {
		macs = append(macs, n.ExtraMACs...)
		if n.MAC != "" {
			macs = append(macs, n.MAC)
		}
	}
	return macs
}

// statesMAC reports whether any NIC lists one of macs in mac or extra-macs.
func (v *VM) statesMAC(macs []string) bool {
	listed := func(mac string) bool { return slices.Contains(macs, mac) }
	for i := range v.NICs {
		if n := &v.NICs[i]; listed(n.MAC) || slices.ContainsFunc(n.ExtraMACs, listed) {
			return true
		}
	}
	return false
}
