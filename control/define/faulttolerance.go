package define

import (
	"cmp"

	"ringo/api/bundle"
	"ringo/control/fault"
	"ringo/node/vm"
)

// checkFaultTolerance refuses it for a local VM, and for one that still runs with settings that rule it out: the key
// applies at once, and they end only with its next start.
func (s *Editor) checkFaultTolerance(d *bundle.VM) error {
	if !d.FaultTolerant {
		return nil
	}
	if s.VMs.HAVM(d.Name) == nil && !cmp.Or(s.Node.VMs.Stored(d.Name), &bundle.VM{}).FaultTolerant {
		return fault.Field("fault-tolerant", "it needs an HA VM; use ringoctl vm protect %s --fault-tolerant", d.Name)
	}
	v, absent := s.Node.VMs.Find(d.Name)
	if absent != nil || !vm.IsOn(v.Machine().State()) {
		return nil
	}
	var obstacle string
	switch running := v.Definition(); {
	case running.Dynamic():
		obstacle = "memory hot-add or dynamic memory"
	case running.Nested:
		obstacle = "nested virtualization"
	case running.VCPUs > bundle.MaxFaultTolerantVCPUs:
		obstacle = "too many vCPUs"
	default:
		return nil
	}
	return fault.Field("fault-tolerant", "%s runs with %s; shut it down first", d.Name, obstacle)
}
