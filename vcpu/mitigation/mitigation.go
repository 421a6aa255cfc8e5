package mitigation

import (
	"fmt"
	"slices"
)

// Mitigation is code for a slot, or something that the backend switches on by a
// flag, or both. Mitigations share a slot in the order of their list.
type Mitigation struct {
	Name string
	Why  string // what the processor lacks or does wrong, for the administrator
	Slot Slot   // None: there is no code
	Code []byte
	Flag uint32 // the backend's own
	Set  Bits   // set once on each CPU
	// Needed is what Auto goes by; Possible reports whether the processor can
	// execute the code at all.
	Needed, Possible bool
	// Barrier says that NoBarrier leaves it out.
	Barrier bool
}

// Bits names some bits of a model-specific register; none if MSR is 0.
type Bits struct {
	MSR  uint32
	Bits uint64
}

// String gives the name with the reason.
func (m *Mitigation) String() string { return m.Name + ": " + m.Why }

// Chosen is what is in force.
type Chosen []Mitigation

// Choose takes what the option wants of a list.
func Choose(o Option, list []Mitigation) (c Chosen) {
	for _, m := range list {
		if o.Wants(m.Needed, m.Possible) && !(m.Barrier && o == NoBarrier) {
			c = append(c, m)
		}
	}
	return c
}

// Has reports whether one is in force.
func (c Chosen) Has(name string) bool {
	return slices.ContainsFunc(c, func(m Mitigation) bool { return m.Name == name })
}

// Flags returns the flags of all chosen mitigations.
func (c Chosen) Flags() (f uint32) {
	for _, m := range c {
		f |= m.Flag
	}
	return f
}

// Registers are the bits that all want set.
func (c Chosen) Registers() (all []Bits) {
	for _, m := range c {
		if m.Set.MSR != 0 {
			all = append(all, m.Set)
		}
	}
	return all
}

// Strings gives each with its reason.
func (c Chosen) Strings() []string {
	all := make([]string, len(c))
	for i := range c {
		all[i] = c[i].String()
	}
	return all
}

// Fill fills the slots of a stub, whose text it gets. patch writes a slot at an
// offset of the text.
func (c Chosen) Fill(text []byte, patch func(at int, code []byte) error) error {
	for s := Entry; s <= Early; s++ {
		code := s.code(c)
		if code == nil {
			continue
		}
		code, err := s.pad(code)
		if err != nil {
			return err
		}
		at, err := s.find(text)
		if err != nil {
			return err
		}
		if err := patch(at, code); err != nil {
			return fmt.Errorf("mitigation slot %d: %w", s, err)
		}
	}
	return nil
}

// code is what goes into a slot.
func (s Slot) code(c Chosen) (code []byte) {
	for _, m := range c {
		if m.Slot == s {
			code = append(code, m.Code...)
		}
	}
	return code
}
