package cpuid

import (
	"fmt"
	"slices"
	"strings"

	"ringo/x86"
)

// svmRevision is EAX of leaf 8000_000AH.
const svmRevision = 1

// Nested lists the guest's features of nested virtualization: "svm" or "vmx", then the optional ones.
// It is nil if the guest cannot run a hypervisor.
func (p *Policy) Nested() []string { return slices.Clip(p.nested) }

func (p *Policy) offerNesting() {
	if len(p.cfg.Nested) == 0 || slices.Contains(p.cfg.Hide, p.cfg.Nested[0]) {
		return
	}
	p.nested, p.nestedBits = except(p.cfg.Nested, p.cfg.Hide), map[word]uint32{}
	for _, name := range p.nested {
		if f, ok := x86.FindFeature(name); ok {
			p.nestedBits[word{f.Leaf, f.Subleaf, f.Register}] |= f.Mask
		}
	}
	for _, name := range hiddenFromHypervisors(p.nested) {
		f, _ := x86.FindFeature(name)
		p.hide(f)
	}
}

// hiddenFromHypervisors lists the features that a guest loses with nested virtualization.
func hiddenFromHypervisors(nested []string) []string {
	// No processor has these without XSAVES, which guests lack, and Hyper-V is reported not to start on such a model.
	hidden := []string{"xsavec", "xgetbv1"}
	if slices.Contains(nested, "svm") {
		// AMD-V's nested tables have as many levels as the hypervisor's own, and shadows have four.
		hidden = append(hidden, "la57")
	}
	return hidden
}

// nestedOn adapts the baseline to a guest that may run a hypervisor, on a host with that vendor and offer.
func (b Baseline) nestedOn(vendor Vendor, offer []string) (Baseline, error) {
	if len(b.Nested) == 0 {
		b.Nested = offer
	}
	if why := NestingLacks(offer, b.Nested); why != "" {
		return b, fmt.Errorf("%w: %s", ErrBaseline, why)
	}
	b.Vendor = vendor
	return b.Without(hiddenFromHypervisors(b.Nested)...), nil
}

// CommonNested returns the cluster's baseline for a guest that may run a hypervisor, and starts on the host own. Only
// hosts that offer the same vendor's nested virtualization count, since the guest can migrate to no other.
func CommonNested(own Baseline, all []Baseline) Baseline {
	c := own
	for _, b := range all {
		if len(own.Nested) > 0 && slices.Contains(b.Nested, own.Nested[0]) {
			shared := except(c.Nested, except(c.Nested, b.Nested))
			c = c.Intersect(b)
			c.Nested = shared
		}
	}
	return c
}

// NestingLacks returns why a host's offer of nested virtualization does not cover what a guest has seen, or "".
func NestingLacks(offer, seen []string) string {
	lacks := except(seen, offer)
	switch {
	case len(lacks) == 0:
		return ""
	case len(offer) == 0:
		return "the host does not offer nested virtualization"
	case offer[0] != seen[0]:
		return fmt.Sprintf("nested virtualization cannot change vendors: the guest has seen %s, and the host has %s", extension(seen), extension(offer))
	}
	return "the host's nested virtualization lacks " + strings.Join(lacks, ", ")
}

func extension(nested []string) string {
	if nested[0] == "svm" {
		return "AMD-V"
	}
	return "VT-x"
}
