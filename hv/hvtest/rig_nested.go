package hvtest

import (
	"slices"

	"ringo/memory"
	"ringo/snapshot"
	"ringo/vcpu"
	"ringo/x86"
)

// nesting is how a case's VM runs a hypervisor.
type nesting struct {
	// disturbed takes all RAM away before each Run, and saves and restores the vCPU at each fault.
	disturbed bool
	// enlightened offers the enlightened VMCS.
	enlightened bool
}

// nestedCases returns a case for the vendor "svm" or "vmx", and the same one disturbed.
func nestedCases(vendor, name string, run func(*rig)) []Case {
	c := nestedCase(vendor, name, run)
	disturbed := c
	disturbed.Name, disturbed.nesting = c.Name+"/restored", &nesting{disturbed: true}
	return []Case{c, disturbed}
}

func nestedCase(vendor, name string, run func(*rig)) Case {
	return Case{Name: "nested/" + vendor + "-" + name, run: run, nesting: &nesting{}, Needs: func(c vcpu.Caps) string {
		if !slices.Contains(c.Nested, vendor) {
			return "guests have no " + vendor
		}
		return ""
	}}
}

// enableNesting offers all that the backend has, on a plain 64-bit processor.
func (r *rig) enableNesting() {
	caps := r.b.Caps()
	r.vm.Area().CR4 = x86.CR4PAE | x86.CR4PGE | x86.CR4PSE | x86.CR4OSFXSR | x86.CR4MCE | x86.CR4DE | x86.CR4TSD
	if slices.Contains(caps.Nested, "vmx") {
		r.vm.Area().CR4 |= x86.CR4VMXE
	}
	var err error
	r.shadow, err = r.vm.(vcpu.NestingVM).EnableNesting(vcpu.NestedConfig{
		Features: caps.Nested, Has: func(name string) bool { return name == "lm" || name == "nx" },
		PhysAddrBits: min(caps.PhysAddrBits, nestedPhysBits), EFER: x86.EFERSCE | x86.EFERLME | x86.EFERLMA | x86.EFERNXE,
		ShadowBytes: memory.ShadowBudget(ramSize), Enlightened: r.nesting.enlightened,
	})
	r.must(err, "EnableNesting")
}

const nestedPhysBits = 36

func (r *rig) nester(cpu int) vcpu.Nester { return r.cpus[cpu].(vcpu.Nester) }

// runNested runs a vCPU until an exit that is not a fault in RAM. It serves those faults itself.
func (r *rig) runNested(cpu int) {
	r.t.Helper()
	v, e := r.cpus[cpu], r.exits[cpu]
	if r.nesting.disturbed {
		r.must(r.stage2.Unmap(0, ramSize), "Stage2.Unmap")
		r.stage2.Flush()
	}
	for {
		r.must(v.Run(e), "Run")
		if e.Kind != vcpu.KindStage2 || e.GPA >= ramSize {
			return
		}
		r.makeWritable(uint64(e.GPA))
		if r.nesting.disturbed {
			r.saveAndRestore(cpu)
		}
	}
}

// makeWritable does for a page what a write fault does. The shadow tables then expect changes in it.
func (r *rig) makeWritable(gpa uint64) {
	gpa &^= x86.PageOffset4K
	if _, mapped := r.stage2.Lookup(memory.GPA(gpa)); !mapped {
		r.mapPage(gpa)
	}
	r.must(r.stage2.Protect(memory.GPA(gpa), x86.PageSize4K, memory.RWX), "Stage2.Protect")
}

// saveAndRestore takes a vCPU through a snapshot and a reset, as hv does.
func (r *rig) saveAndRestore(cpu int) {
	const groups = x86.GroupAll &^ x86.GroupTSC
	v, n, schema := r.cpus[cpu], r.nester(cpu), snapshot.Schema{Name: "nested"}
	var saved, reset x86.State
	var event vcpu.Event
	r.must(v.Store(groups, &saved), "Store")
	if !n.InL2() {
		event, _ = v.Pending()
	}
	e := snapshot.NewEncoder(schema)
	n.SaveNesting(e)
	payload, err := e.Payload()
	r.must(err, "SaveNesting")

	reset.Reset()
	reset.CR8 = saved.CR8
	n.ResetNesting(false)
	r.must(v.Load(groups, &reset), "Load")
	*r.exits[cpu] = vcpu.Exit{}

	saved.Interrupt.NMIBlocked = saved.Interrupt.NMIBlocked && event.Type != vcpu.EventNMI
	r.must(v.Load(groups, &saved), "Load")
	r.must(v.Inject(event), "Inject")
	d := snapshot.NewDecoder(schema, payload)
	r.must(n.RestoreNesting(d), "RestoreNesting")
	r.must(d.Done(), "RestoreNesting")
}

func (r *rig) word64(gpa uint64) uint64 { return uint64(r.word32(gpa)) | uint64(r.word32(gpa+4))<<32 }
