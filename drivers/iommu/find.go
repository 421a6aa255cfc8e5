package iommu

import (
	"fmt"

	"ringo/drivers/iommu/firmware"
	"ringo/drivers/pci"
)

// Found is what the machine has.
type Found struct {
	Table *firmware.Table // nil: no IOMMU, or a broken table
	units []unit
}

// Find reads the firmware's tables, each of which may be nil. If they or the registers
// are broken there is no IOMMU, and the error says why.
func Find(m pci.Machine, dmar, ivrs []byte) (f Found, err error) {
	switch {
	case dmar != nil:
		f.Table, err = firmware.DMAR(dmar)
	case ivrs != nil:
		f.Table, err = firmware.IVRS(ivrs)
	default:
		return Found{}, nil
	}
	if err != nil {
		return Found{}, unused(err)
	}
	for _, described := range f.Table.Units {
		u := unit{Unit: described}
		if f.Table.Name == "IVRS" {
			u.regs, err = m.Memory(u.Registers, amdBytes)
		} else if u.regs, err = m.Memory(u.Registers, registersBytes); err == nil {
			u.caps = capabilities{u.regs.Load64(regCap), u.regs.Load64(regExtended)}
			if levels, _ := u.caps.levels(0); u.caps.cap == ^uint64(0) || levels == 0 {
				err = fmt.Errorf("there is none at %#x, where ACPI's DMAR has one: its capabilities are %#x", u.Registers, u.caps.cap)
			}
		}
		if err != nil {
			return Found{}, unused(err)
		}
		f.units = append(f.units, u)
	}
	return f, nil
}

func unused(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the IOMMU is not used: %w", err)
}

// String returns what there is, such as "VT-d, 2 units: 48-bit addresses, coherent".
func (f Found) String() string {
	switch {
	case f.Table == nil:
		return "none"
	case f.Table.Name == "IVRS":
		what := "48-bit addresses"
		if f.Table.Interrupts {
			what += ", interrupt remapping"
		}
		return fmt.Sprintf("AMD-Vi, %s: %s", count(len(f.units)), what)
	}
	return fmt.Sprintf("VT-d, %s: %v", count(len(f.units)), f.units[0].caps)
}

func count(n int) string {
	if n == 1 {
		return "1 unit"
	}
	return fmt.Sprintf("%d units", n)
}
