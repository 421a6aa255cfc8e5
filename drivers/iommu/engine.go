package iommu

import (
	"fmt"
	"sync/atomic"

	"ringo/drivers/dma"
	"ringo/drivers/iommu/firmware"
	"ringo/drivers/pci"
)

// engine is an IOMMU at work, of either vendor.
type engine interface {
	hardware
	fmt.Stringer
	// home is what the firmware says of it.
	home() *firmware.Unit
	// leave ends all that it does, also what the firmware or whoever ran before has left it
	// doing. Devices reach all of memory then.
	leave() error
	// newTables makes the page tables of a domain that has addresses below top, and says
	// how many bits of them they reach.
	newTables(top uint64) (t *tables, reach int, err error)
	// nextDomain gives a number that no domain has.
	nextDomain() (uint16, error)
	// attach gives a requester its domain, before start.
	attach(requester uint16, d *Domain) error
	// add is attach after start, for all requester IDs of a device. It remaps its interrupts too.
	add(*pci.Device, *Domain) error
	// freeDomain takes such a number back.
	freeDomain(number uint16)
	// move gives an attached requester another domain, and returns when it cannot reach the old one.
	move(requester uint16, from, to *Domain) error
	// guestPages says whether pages of 2 MiB can be used, and which bits make a page coherent.
	guestPages() (large bool, bits uint64)
	// start takes the unit over, from whoever has left it on too.
	start() error
	// listen has an interrupt announce faults, and faults takes them out.
	listen(Config) (pci.Interrupt, error)
	faults() []fault
}

// unit is an IOMMU with its registers, and what the engines of both vendors have.
type unit struct {
	firmware.Unit
	regs pci.Registers
	caps capabilities // of VT-d

	mem     dma.Memory
	broken  func(error) // told when the unit does not do what it must
	domains int         // made so far
	unused  []uint16    // numbers of those that are gone
}

func (u *unit) home() *firmware.Unit { return &u.Unit }

func (u *unit) String() string { return fmt.Sprintf("the IOMMU at %#x", u.Registers) }

// number counts domains. 0 is the IOMMU's own where it is in caching mode.
func (u *unit) number(most int) (uint16, error) {
	if last := len(u.unused) - 1; last >= 0 {
		number := u.unused[last]
		u.unused = u.unused[:last]
		return number, nil
	}
	if u.domains+1 >= most {
		return 0, fmt.Errorf("%v knows %d domains at most", u, most)
	}
	u.domains++
	return uint16(u.domains), nil
}

func (u *unit) freeDomain(number uint16) { u.unused = append(u.unused, number) }

// table returns memory for records that the unit reads.
func (u *unit) table(bytes int) (entries, uint64, error) {
	b, err := u.mem.Alloc(bytes, 0)
	if err != nil {
		return nil, 0, err
	}
	return dma.View[atomic.Uint64](b.Bytes), b.Addr, nil
}
