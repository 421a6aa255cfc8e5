package hv

import (
	"fmt"

	"ringo/hv/cpuid"
	"ringo/vcpu"
)

// Traits are the guest-visible properties of a VM that a migration's destination must match.
type Traits struct {
	Machine   string
	Memory    uint64
	HotAdd    uint64 `json:",omitempty"` // bytes that can be added to Memory
	VCPUs     uint32
	DebugExit bool
	TSCHz     uint64
	// CPU is the guest's CPU model, if that is fixed.
	CPU *cpuid.Baseline `json:",omitempty"`
	// Invariant is true if the guest's CPUID advertises an invariant TSC.
	Invariant bool
	CPUID     []vcpu.CPUIDEntry // of vCPU 0
	// ArchCapabilities is the guest's value of IA32_ARCH_CAPABILITIES; 0 if it lacks the register.
	ArchCapabilities uint64 `json:",omitempty"`
	// Nested lists the guest's features of nested virtualization.
	Nested []string `json:",omitempty"`
}

// Traits returns the traits of a powered-on VM.
func (vm *VM) Traits() (t *Traits, err error) {
	err = vm.operate("move", func() error {
		if err := vm.in("move", StateRunning, StatePaused); err != nil {
			return err
		}
		b := vm.board
		t = &Traits{
			Machine: vm.cfg.Machine, Memory: vm.cfg.Memory, HotAdd: vm.cfg.hotAdd(), VCPUs: vm.cpus().Count, DebugExit: vm.cfg.DebugExit,
			TSCHz: b.tscHz, CPU: vm.cfg.CPU, Invariant: b.policy.Has("invtsc"), Nested: b.nested,
		}
		t.ArchCapabilities, _ = b.policy.ArchCapabilities()
		t.CPUID, err = b.policy.Table(0)
		return err
	})
	return t, err
}

// Offer returns the CPU features that a host can offer to migratable guests.
func Offer(h *Host) (cpuid.Baseline, error) {
	caps := h.Backend.Caps()
	b, err := cpuid.OfferOf(h.CPUID, cpuid.Config{
		PhysAddrBits: caps.PhysAddrBits, Hide: caps.HideCPUID, Add: caps.AddCPUID, ArchCapabilities: caps.ArchCapabilities,
	})
	b.Nested = h.Nested()
	return b, err
}

// Misses is the migration precheck on the destination: it lists each trait in t that this VM
// cannot provide on this host. Some guests need the same TSC frequency for reasons that only their
// saved state shows; MigrationDestination.State reports those. Host.CheckNesting comes first.
func (vm *VM) Misses(t *Traits) []string {
	var all []string
	say := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	c := new(vm.Config())
	if t.Machine != c.Machine || t.Memory != c.Memory || t.VCPUs != c.VCPUs || t.DebugExit != c.DebugExit {
		say("the guest has a %s with %d MiB and %d vCPUs (debug-exit %v), this VM is a %s with %d MiB and %d vCPUs (debug-exit %v)",
			t.Machine, t.Memory>>20, t.VCPUs, t.DebugExit, c.Machine, c.Memory>>20, c.VCPUs, c.DebugExit)
	}
	if t.HotAdd != c.hotAdd() {
		say("the guest has a memory-max of %d MiB, this VM of %d MiB", (t.Memory+t.HotAdd)>>20, (c.Memory+c.hotAdd())>>20)
	}
	policy, err := policyAsSeen(vm.host, *c, t.Nested)
	if err != nil {
		say("%v", err)
		return all
	}
	if err := keepsImmunities(policy, t.ArchCapabilities); err != nil {
		say("%v", err)
	}
	var table []vcpu.CPUIDEntry
	if policy, err = policy.ForSnapshot(t.CPUID); err == nil {
		table, err = policy.Table(0)
	}
	if err == nil {
		err = cpuid.Compare(t.CPUID, table)
	}
	if err != nil {
		say("%v", err)
	}
	here := vm.host.TSCHz
	if t.Invariant && !vm.host.keepsTSC(t.TSCHz) {
		say("the guest was promised a TSC of %d Hz; this machine's has %d Hz and cannot be scaled", t.TSCHz, here)
	}
	return all
}

// keepsImmunities refuses a guest that has seen immunity bits in ARCH_CAPABILITIES which this host
// lacks.
func keepsImmunities(p *cpuid.Policy, seen uint64) error {
	if p.Lost(seen) == 0 {
		return nil
	}
	here, _ := p.ArchCapabilities()
	return fmt.Errorf("the guest counts on ARCH_CAPABILITIES %#x, which is %#x here: a baseline would leave out what differs", seen, here)
}
