package vmx

import (
	"fmt"
	"slices"
	"strings"

	"ringo/x86/vmcs"
)

// extra is a feature that is used only if Options.With names it, because nothing
// at hand could show that it works.
type extra struct {
	name  string
	needs []need
	// nested limits that to a processor under a hypervisor.
	nested bool
}

// need is a control that an extra cannot do without.
type need struct {
	field *controlField
	value func(*controls) uint32
	bit   uint32
}

const (
	postedInterrupts = "process posted interrupts"
	virtualDelivery  = "virtual-interrupt delivery"
)

var extras = [...]extra{
	{name: postedInterrupts, needs: []need{
		{&pinField, func(c *controls) uint32 { return c.pin }, vmcs.PinPostedInterrupts},
		{&exitField, func(c *controls) uint32 { return c.exit }, vmcs.ExitAcknowledgeInterrupt},
		{&secondaryField, func(c *controls) uint32 { return c.secondary }, vmcs.SecondaryVirtualizeX2APIC},
		{&secondaryField, func(c *controls) uint32 { return c.secondary }, vmcs.SecondaryAPICRegister},
		{&secondaryField, func(c *controls) uint32 { return c.secondary }, vmcs.SecondaryVirtualInterrupt},
	}},
	{name: "VMM bus-lock detection", needs: []need{
		{&secondaryField, func(c *controls) uint32 { return c.secondary }, vmcs.SecondaryBusLockDetection},
	}},
	// KVM offers it on a processor without posted interrupts too, and then ignores the EOI-exit bitmap.
	{name: virtualDelivery, nested: true, needs: []need{
		{&secondaryField, func(c *controls) uint32 { return c.secondary }, vmcs.SecondaryVirtualInterrupt},
	}},
}

// Extras are the manual's names that Options.With takes.
func Extras() []string {
	names := make([]string, len(extras))
	for i, e := range extras {
		names[i] = e.name
	}
	return names
}

// ParseWith reads a list for Options.With as a command line has it: names of
// Extras as one word each, separated by commas.
func ParseWith(list string) ([]string, error) {
	var names, words []string
	for _, name := range Extras() {
		words = append(words, word(name))
	}
	for _, w := range strings.Split(list, ",") {
		i := slices.Index(words, w)
		if i < 0 {
			return nil, fmt.Errorf("%w %q; there are %s", ErrUnknownFeature, w, strings.Join(words, ", "))
		}
		names = append(names, extras[i].name)
	}
	return names, nil
}

// absent are the names of all controls that count as absent: extras too, unless
// they are asked for. Who asks for posted interrupts asks for their delivery.
func (o *Options) absent(underHypervisor bool) []string {
	names := slices.Clone(o.Without)
	for _, e := range extras {
		asked := slices.Contains(o.With, e.name) || e.name == virtualDelivery && slices.Contains(o.With, postedInterrupts)
		if !asked && (underHypervisor || !e.nested) {
			names = append(names, e.name)
		}
	}
	return names
}

// grants checks that the backend can do what was asked for.
func (b *Backend) grants(with []string) error {
	for _, e := range extras {
		if !slices.Contains(with, e.name) {
			continue
		}
		var missing []string
		for _, n := range e.needs {
			if n.value(&b.cpu.controls)&n.bit == 0 {
				missing = append(missing, fmt.Sprintf("%s %q (bit mask %#x)", n.field.name, n.field.nameOf(n.bit), n.bit))
			}
		}
		if missing != nil {
			return fmt.Errorf("with=%s needs %s; leave it out: %w", word(e.name), strings.Join(missing, ", "), ErrNoControl)
		}
		if b.features&featureClosed != 0 && !e.nested {
			return fmt.Errorf("with=%s on %s: leave it out: %w", word(e.name), virtualTooEarly, ErrNoControl)
		}
	}
	return nil
}

// nameOf is the manual's name of a control that the field lists.
func (f *controlField) nameOf(bit uint32) string {
	i := slices.IndexFunc(f.controls, func(c control) bool { return c.bit == bit })
	return f.controls[i].name
}
