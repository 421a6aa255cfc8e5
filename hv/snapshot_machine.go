package hv

import (
	"fmt"

	"ringo/hv/cpuid"
	"ringo/hv/state"
	"ringo/snapshot"
	"ringo/vcpu"
	"ringo/x86"
)

// machineState fills the snapshot's header from a board, and adapts a board to a restored header.
type machineState board

// savedCPUID caches the header's table between checkpoints.
type savedCPUID struct {
	of    *cpuid.Policy
	table []vcpu.CPUIDEntry
}

// Schema implements snapshot.Snapshotter.
func (m *machineState) Schema() snapshot.Schema { return state.SchemaVM }

// Save implements snapshot.Snapshotter.
func (m *machineState) Save(e *snapshot.Encoder) error {
	if saved := &m.savedCPUID; saved.of != m.policy {
		table, err := m.policy.Table(0)
		if err != nil {
			return err
		}
		saved.of, saved.table = m.policy, table
	}
	cfg := m.vm.Config()
	h := state.Header{
		Machine: cfg.Machine, Memory: cfg.Memory, VCPUs: cfg.VCPUs, DebugExit: cfg.DebugExit,
		TSCHz: m.tscHz, Clock: m.clock.Now(), TSCBound: m.tscBound(), CPUID: m.savedCPUID.table,
	}
	return h.Encode(e)
}

// Restore implements snapshot.Snapshotter.
func (m *machineState) Restore(from snapshot.Schema, d *snapshot.Decoder) error {
	h, err := state.DecodeHeader(from, d)
	if err != nil {
		return err
	}
	cfg := m.vm.Config()
	if h.Machine != cfg.Machine || h.Memory != cfg.Memory || h.VCPUs != cfg.VCPUs || h.DebugExit != cfg.DebugExit {
		return fmt.Errorf("%w: the snapshot is of a %s with %d MiB and %d vCPUs (debug-exit %v), this VM is a %s with %d MiB and %d vCPUs (debug-exit %v)",
			ErrConfig, h.Machine, h.Memory>>20, h.VCPUs, h.DebugExit, cfg.Machine, cfg.Memory>>20, cfg.VCPUs, cfg.DebugExit)
	}
	if err := m.accept(h); err != nil {
		return fmt.Errorf("%w: %w", ErrConfig, err)
	}
	if h.Clock < 0 {
		return fmt.Errorf("%w: clock-ns is negative", snapshot.ErrField)
	}
	m.clock.Set(h.Clock)
	return nil
}

// accept refuses a snapshot whose CPUID or TSC frequency this host cannot provide.
func (m *machineState) accept(h *state.Header) error {
	follows, err := (*board)(m).followTSC(h.TSCHz)
	if err != nil {
		return err
	}
	here := m.vm.host.TSCHz
	if !follows && h.TSCBound != "" {
		return fmt.Errorf("the snapshot's TSC runs at %d Hz and this host's at %d Hz, there is no TSC scaling, and %s", h.TSCHz, here, h.TSCBound)
	}
	if h.CPUID != nil {
		if err := m.followCPUID(h.CPUID); err != nil {
			return err
		}
		table, err := m.policy.Table(0)
		if err != nil {
			return err
		}
		if err := cpuid.Compare(h.CPUID, table); err != nil {
			return err
		}
	}
	return nil
}

// followCPUID hides the CPUID features that the saving build hid from the guest.
func (m *machineState) followCPUID(seen []vcpu.CPUIDEntry) error {
	p, err := m.policy.ForSnapshot(seen)
	if err != nil || p == m.policy {
		return err
	}
	m.policy = p
	for _, c := range m.cpus {
		if err := c.fillCPUID(); err != nil {
			return err
		}
	}
	return nil
}

// Model implements state.Board.
func (m *machineState) Model() state.Model { return (*board)(m).model() }

// TSC implements state.Board.
func (m *machineState) TSC() uint64 { return (*board)(m).tsc() }

// MXCSR implements state.Board.
func (m *machineState) MXCSR() uint32 { return m.vm.host.Backend.Caps().MXCSR }

// FollowArchCapabilities keeps the value of ARCH_CAPABILITIES that the guest has seen, so that the
// guest can also migrate back.
func (m *machineState) FollowArchCapabilities(seen uint64) error {
	if err := keepsImmunities(m.policy, seen); err != nil {
		return fmt.Errorf("%w: %w", snapshot.ErrField, err)
	}
	m.policy = m.policy.WithArchCapabilities(seen)
	return nil
}

// tscBound returns why the guest depends on its TSC frequency, or "" if the guest keeps time at any
// frequency: every vCPU reads kvmclock, whose scale is republished, and its APIC timer counts
// nanoseconds.
func (m *machineState) tscBound() string {
	if m.policy.Has("invtsc") {
		return "the guest's CPUID shows an invariant TSC"
	}
	if m.nested != nil {
		return "the guest may run a hypervisor, whose guests count on its TSC"
	}
	tscPage := m.machine.HyperV() != nil && m.machine.HyperV().UsesTSCPage()
	for _, c := range m.cpus {
		if x86.Activity(c.area.Activity) == x86.ActivityWaitSIPI {
			continue
		}
		if v, _ := m.machine.Clock().ReadMSR(c.id, x86.MSRKVMSystemTimeNew); v&1 == 0 && !tscPage {
			return fmt.Sprintf("the guest does not use the paravirtual clock on vCPU %d", c.id)
		}
		if *c.area.APIC.Reg(vcpu.APICLVTTimer)&lvtTimerMode == lvtTimerDeadline {
			return fmt.Sprintf("the guest's APIC timer on vCPU %d is in TSC-deadline mode", c.id)
		}
	}
	return ""
}

// Bits 18:17 of the LVT timer register (SDM volume 3A, figure "Local Vector
// Table").
const (
	lvtTimerMode     = 3 << 17
	lvtTimerDeadline = 2 << 17
)
