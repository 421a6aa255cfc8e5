package iommu

import (
	"errors"
	"fmt"

	"ringo/drivers/pci"
)

// AddVF gives a virtual function, which is not enabled yet, an empty domain and remapped interrupts. It is
// behind the unit of its physical function, whatever the firmware's scopes say of its own requester ID.
func (y *System) AddVF(vf *pci.Device) error {
	y.mu.Lock()
	defer y.mu.Unlock()
	s, own := y.s, y.own(vf.PF)
	if own == nil {
		return errors.New("its physical function is behind no IOMMU")
	}
	e := own.hw.(engine)
	if aliasOf(e, vf) != 0 || y.own(vf) != nil {
		return fmt.Errorf("the IOMMU takes %v for another device", vf.Address)
	}
	domain, err := s.newDomain(e)
	if err != nil {
		return err
	}
	domain.strays.devices = []*pci.Device{vf}
	if err := e.add(vf, domain); err != nil {
		return err
	}
	vf.Confine(domain)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.domains[place{vf.Segment, vf.Requester()}] = domain
	return nil
}

// add implements engine.
func (v *vtd) add(d *pci.Device, domain *Domain) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, r := range d.Requesters() {
		if err := v.attach(r, domain); err != nil {
			return err
		}
	}
	if v.remapper != nil {
		d.SendBy(&guard{r: v.remapper, sender: senderOf(d)})
	}
	return v.flush()
}

// add implements engine.
func (a *amd) add(d *pci.Device, domain *Domain) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range d.Requesters() {
		if err := a.attach(r, domain); err != nil {
			return err
		}
		a.queue.put(amdForgetDevice|uint64(r), 0)
		a.queue.put(amdForgetTable|uint64(r), 0)
	}
	a.guardBy(d, domain)
	a.queue.put(amdForgetPages|uint64(domain.number)<<amdDomain, amdAllPages)
	return a.queue.finish()
}
