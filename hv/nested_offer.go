package hv

import (
	"errors"
	"fmt"
	"slices"

	"ringo/hv/cpuid"
)

// Nested returns the virtualization features that the host can offer to a guest; nil if it forbids nested
// virtualization.
func (h *Host) Nested() []string {
	if h.NoNesting || h.Backend == nil {
		return nil
	}
	return h.Backend.Caps().Nested
}

// CheckNesting returns why a guest with nested virtualization cannot run on this host. seen and tscHz come from the
// Traits of a running guest, and are zero for a guest that boots.
func (h *Host) CheckNesting(seen []string, tscHz uint64) error {
	switch lacks := cpuid.NestingLacks(h.Nested(), seen); {
	case h.NoNesting:
		return errors.New("nested: the node's boot option nested=off forbids nested virtualization")
	case len(h.Nested()) == 0:
		return errors.New("nested: the node's processor cannot offer nested virtualization")
	case lacks != "":
		return errors.New(lacks)
	case tscHz != 0 && !h.keepsTSC(tscHz):
		return fmt.Errorf("nested virtualization needs the guest's TSC of %d Hz; the host's has %d Hz and cannot be scaled", tscHz, h.TSCHz)
	}
	return nil
}

// policyAsSeen makes the CPUID policy for one run of a VM. A guest that continues from saved state keeps the
// virtualization features that it has seen, although this host may have more. Nesting is checked only here, so that a
// VM can stay defined on a host that cannot nest.
func policyAsSeen(h *Host, c Config, seen []string) (*cpuid.Policy, error) {
	if c.Nested {
		if err := h.CheckNesting(seen, 0); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrConfig, err)
		}
		for _, name := range h.Nested() {
			if len(seen) > 0 && !slices.Contains(seen, name) {
				c.HideCPUID = append(slices.Clip(c.HideCPUID), name)
			}
		}
	}
	return newPolicy(h, &c)
}

// Nested returns the virtualization features that the guest sees; nil while the VM is off. It does not take the
// operation lock.
func (vm *VM) Nested() []string {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	if vm.board == nil {
		return nil
	}
	return vm.board.nested
}
