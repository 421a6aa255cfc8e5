package hv

import (
	"fmt"

	"ringo/hv/msr"
	"ringo/memory"
	"ringo/vcpu"
)

// enableNesting prepares the backend for a guest that may run a hypervisor.
func (b builder) enableNesting() error {
	features, cfg := b.policy.Nested(), &b.vm.cfg
	if features == nil {
		return nil
	}
	vm, ok := b.backVM.(vcpu.NestingVM)
	if !ok {
		return fmt.Errorf("nested virtualization: %w", vcpu.ErrUnsupported)
	}
	shadow, err := vm.EnableNesting(vcpu.NestedConfig{
		Features: features, Has: b.policy.Has, PhysAddrBits: b.policy.PhysAddrBits(), EFER: b.efer,
		ShadowBytes: memory.ShadowBudget(cfg.Memory + cfg.hotAdd()), Enlightened: cfg.HyperV,
	})
	if err != nil {
		return fmt.Errorf("nested virtualization: %w", err)
	}
	b.space.AttachShadow(shadow)
	return nil
}

// resetNesting leaves L2 and turns virtualization off. It is called at RESET and INIT, before the vCPU's registers are
// loaded.
func (c *cpu) resetNesting(keepMSRs bool) {
	if n := c.regs.Nester; n != nil {
		n.ResetNesting(keepMSRs)
	}
}

// readNestedMSR reads one of the MSRs for virtualization, which the backend implements.
func (c *cpu) readNestedMSR(number uint32) (v uint64, r msr.Result, known bool) {
	if c.regs.Nester == nil {
		return 0, msr.Unknown, false
	}
	v, result := c.regs.Nester.ReadMSR(number)
	return v, okOrFault(result == vcpu.MSRDone), result != vcpu.MSRUnknown
}

func (c *cpu) writeNestedMSR(number uint32, v uint64) (r msr.Result, known bool) {
	if c.regs.Nester == nil {
		return msr.Unknown, false
	}
	result := c.regs.Nester.WriteMSR(number, v)
	return okOrFault(result == vcpu.MSRDone), result != vcpu.MSRUnknown
}
