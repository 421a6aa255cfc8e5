package define

import (
	"errors"

	"ringo/api/bundle"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/vm/vms"
	"ringo/node/vm"
)

// checkFaultTolerance refuses to enable fault tolerance for a VM that is not an HA VM. It also refuses if the VM
// is running with settings that rule fault tolerance out: the key takes effect at once, but those settings last
// until the next start. last is nil for a new VM.
func (s *Editor) checkFaultTolerance(d *bundle.VM, last *vms.Stored) error {
	if !d.FaultTolerant {
		return nil
	}
	if last == nil || !last.Protected && !last.Latest().FaultTolerant {
		return fault.FieldWithRemedy("fault-tolerant", remedy.ProtectFaultTolerant.For(d.Name), "it needs an HA VM")
	}
	if last.Here == nil || !vm.IsOn(last.Here.Machine().State()) {
		return nil
	}
	text, err := s.Node.VMs.TextInEffect(last.Here)
	if err == nil {
		text, err = edited(text, []v1.Edit{setKey("fault-tolerant", "true")})
	}
	if err != nil {
		return err
	}
	_, err = s.Node.Config.Bundle().ParseVM(text)
	problems, _ := errors.AsType[bundle.Problems](err)
	for _, p := range problems {
		if p.Key == "fault-tolerant" {
			return fault.Field(p.Key, "%s still runs with settings that rule it out (%s); shut it down first", d.Name, p.Msg)
		}
	}
	return nil
}
