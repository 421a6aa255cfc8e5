package iommu

import (
	"fmt"

	"ringo/drivers/pci"
)

// AddPlugged confines a device that was plugged into a slot, and has no driver yet. It gets the domain of its
// predecessor in the slot, whose driver has unmapped all that it had. So no number of changes uses up domains or
// page tables.
func (y *System) AddPlugged(d *pci.Device) error {
	y.mu.Lock()
	defer y.mu.Unlock()
	s := y.s
	d.EnableACS()
	e := s.unitOfSlot(d)
	if e == nil {
		return nil // like a device that the firmware has left out at boot
	}
	d.Alias = aliasOf(e, d)
	domain, err := s.domainOfSlot(e, d)
	if err != nil {
		return err
	}
	s.mu.Lock()
	for _, r := range d.Requesters() {
		s.domains[place{d.Segment, r}] = domain
	}
	s.mu.Unlock()
	domain.strays.enter(d)
	if err := e.add(d, domain); err != nil {
		return err
	}
	d.Confine(domain)
	return nil
}

// unitOfSlot returns the unit of a device. Firmware that names only the devices which it has found still names the
// port.
func (s *starter) unitOfSlot(d *pci.Device) engine {
	if e := unitOf(s.Machine, s.units, d); e != nil || len(d.Bridges) == 0 {
		return e
	}
	last := len(d.Bridges) - 1
	return unitOf(s.Machine, s.units, &pci.Device{Address: d.Bridges[last].Address, Bridges: d.Bridges[:last]})
}

// domainOfSlot returns the domain that a device's requester IDs have, or a new one.
func (s *starter) domainOfSlot(e engine, d *pci.Device) (domain *Domain, err error) {
	for _, r := range d.Requesters() {
		switch known := s.domainAt(d.Segment, r); {
		case domain == nil:
			domain = known
		case known != nil && known != domain:
			return nil, fmt.Errorf("the IOMMU has taken %v for another device; restart the node", pci.AddressOf(d.Segment, r))
		}
	}
	if domain != nil {
		return domain, nil
	}
	if domain, err = s.newDomain(e); err != nil {
		return nil, err
	}
	for _, r := range s.reserved(d) {
		if err := domain.keep(r); err != nil {
			return nil, err
		}
	}
	return domain, nil
}
