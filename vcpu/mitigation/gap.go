package mitigation

import "fmt"

// Gap is a vulnerability of the processor against which no mitigation is in force.
type Gap struct {
	Name   string // the usual name of the vulnerability; it identifies the gap
	Threat string // what a guest could do
	Cure   Cure
	// ClosedBy names a mitigation that closes the gap, if there is one.
	ClosedBy string
	// NeedsDevice says that only a guest with a PCI device of the host can use the gap.
	NeedsDevice bool
}

// Cure is what an administrator can do about a Gap.
type Cure uint8

// The cures.
const (
	NoCure       Cure = iota
	NewMicrocode      // newer microcode has what a mitigation needs
	NoSMT             // the option smt=off
	OptionAuto        // the option mitigations=auto
	OptionAll         // the option mitigations=all
)

// String describes the gap and its cure.
func (g Gap) String() string {
	cure := [...]string{
		NewMicrocode: ": newer microcode has what is needed against it",
		NoSMT:        ": start with smt=off",
		OptionAuto:   ": start with mitigations=auto",
		OptionAll:    ": start with mitigations=all",
	}[g.Cure]
	return g.Threat + cure
}

// Missing returns the gaps that an option leaves. known are the processor's gaps; those that a chosen mitigation closes
// are left out.
func Missing(o Option, list []Mitigation, known []Gap) (all []Gap) {
	if o == Off {
		if len(Choose(Auto, list)) == 0 {
			return nil
		}
		return []Gap{{Name: "all", Threat: "the processor needs mitigations, and all are turned off", Cure: OptionAuto}}
	}
	chosen := Choose(o, list)
	for _, m := range Choose(Auto, list) {
		if !chosen.Has(m.Name) {
			all = append(all, Gap{Name: m.Name, Threat: m.Why, Cure: OptionAuto})
		}
	}
	for _, g := range known {
		if !chosen.Has(g.ClosedBy) {
			all = append(all, g)
		}
	}
	return all
}

// Refused returns a gap for each entry of a list that some CPU did not take. Bit n of mask stands for entry n.
func Refused(mask uint32, list []Bits) (all []Gap) {
	for i, b := range list {
		if mask>>i&1 != 0 {
			all = append(all, Gap{
				Name:   fmt.Sprintf("MSR %#x bits %#x", b.MSR, b.Bits),
				Threat: fmt.Sprintf("the processor does not take bits %#x of MSR %#x", b.Bits, b.MSR),
			})
		}
	}
	return all
}

// Describe gives each chosen mitigation with its reason, and then each gap.
func Describe(c Chosen, gaps []Gap) []string {
	all := c.Strings()
	for _, g := range gaps {
		all = append(all, "missing: "+g.String())
	}
	return all
}
