package define

import (
	"cmp"

	"ringo/api/bundle"
	"ringo/control/vm/vms"
	"ringo/internal/cpuclaim"
	"ringo/node/vm"
)

// whyCPUsNeverFit explains a new reservation or new pins that no node of the VM could keep, even without other VMs.
// why is "" if there is none. stored is nil for a new VM.
func (s *Editor) whyCPUsNeverFit(next *bundle.VM, stored *vms.Stored) (key, why string) {
	last, cpus := &bundle.VM{}, s.Node.VMs.CPUs()
	if stored != nil {
		last, cpus = cmp.Or(stored.Parsed, last), stored.Store.MaxCPUs()
	}
	claim := vm.CPUClaimOf(next)
	if claim.Equal(vm.CPUClaimOf(last)) {
		return "", ""
	}
	node := "this node"
	if cpus > s.Node.VMs.CPUs() {
		node = "the largest node"
	}
	return claim.Lack(node, cpus, cpuclaim.Claim{})
}
