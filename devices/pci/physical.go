package pci

import "fmt"

// Physical describes a Function that stands for a physical one, whose driver expects everything where
// the hardware has it. Its BARs have a Handler even if they have Memory. Its capabilities are all in
// Function.Capabilities, with their places: also MSI, MSI-X and PCI Express, which get their usual
// behavior. Its MSI-X table is in no BAR; the device serves it by Function.MSIXTable.
type Physical struct {
	// Config serves the configuration space from 40H to FFFH, as far as no capability does.
	Config Handler
	// OnChange is called after the guest has changed a register, with no lock held.
	OnChange func()
	// OnCommand is called after each read or write of the command register, with no lock held.
	OnCommand func()
}

func (f *Function) accessed(reg int) {
	if reg == regCommand && f.Physical != nil && f.Physical.OnCommand != nil {
		f.Physical.OnCommand()
	}
}

// Register returns 16 bits of the emulated configuration space.
func (f *Function) Register(at int) uint16 {
	f.root.mu.Lock()
	defer f.root.mu.Unlock()
	return f.get16(at)
}

// physicalPBA is where the Handler of a Physical's table has the pending bits.
const physicalPBA = MaxVectors * entrySize

// MSIXTable returns the handler of the MSI-X table, and the offset of the pending bits in it.
func (f *Function) MSIXTable() (h Handler, pba uint64) { return &f.msix, f.msix.half }

// Unmasked reports whether the guest has unmasked an MSI-X vector.
func (f *Function) Unmasked(n int) bool {
	f.msix.mu.Lock()
	defer f.msix.mu.Unlock()
	return !f.msix.vectors[n].masked
}

// placeCapability returns where a capability begins: at next, or at its own place in a Physical.
func (f *Function) placeCapability(c *Capability, next int) (int, error) {
	if f.Physical == nil {
		return next, nil
	}
	end := min(c.At+2+len(c.Body), configSize)
	for at := c.At &^ 3; at < end; at += 4 {
		if c.At&3 != 0 || c.At < regFree || f.emulated&(1<<(at/4)) != 0 {
			return 0, fmt.Errorf("%w: capability %#x at %#x overlaps another", ErrFunction, c.ID, c.At)
		}
		f.emulated |= 1 << (at / 4)
	}
	if c.Live {
		f.live |= 1 << (c.At / 4)
	}
	return c.At, nil
}

// physicalAt reports whether a register is for Physical.Config.
func (f *Function) physicalAt(reg int) bool {
	if f.Physical == nil || reg < regFree {
		return false
	}
	word := uint64(1) << (reg / 4) // 0 in the extended space
	return f.emulated&word == 0 || f.live&word != 0 && reg%4 >= 2
}
