package iommu

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"ringo/drivers/pci"
	"ringo/internal/passthrough"
)

// System controls the machine's running IOMMUs. It moves a device between its own domain, which is empty while it has
// no driver, and the domain of a VM.
type System struct {
	mu sync.Mutex
	s  *starter
}

// Covers reports whether a device is behind an IOMMU.
func (y *System) Covers(d *pci.Device) bool { return y.own(d) != nil }

func (y *System) own(d *pci.Device) *Domain { return y.s.domainAt(d.Segment, d.Requester()) }

// Reserved returns the memory that the firmware has given to a device (RMRR, IVMD).
func (y *System) Reserved(d *pci.Device) (all []passthrough.Range) {
	for _, r := range y.s.reserved(d) {
		all = append(all, passthrough.Range{Start: r.From, Size: r.To - r.From})
	}
	return all
}

// guest is a VM's memory as its devices see it: a domain in each unit that has one of them.
type guest struct {
	y       *System
	domains map[engine]*Domain
	moved   []movedRequester
}

type movedRequester struct {
	e         engine
	requester uint16
	own       *Domain
}

// Attach has devices reach a guest's RAM, and reserved at its own address instead of the RAM there.
// detach returns nil when they reach neither any more. It must be called also after an error.
func (y *System) Attach(devices []*pci.Device, ram []passthrough.Extent, reserved []passthrough.Range) (detach func() error, err error) {
	y.mu.Lock()
	defer y.mu.Unlock()
	g := &guest{y: y, domains: map[engine]*Domain{}}
	for _, d := range devices {
		if err := g.add(d, ram, reserved); err != nil {
			return g.detach, fmt.Errorf("%v: %w", d, err)
		}
	}
	return g.detach, nil
}

func (g *guest) add(d *pci.Device, ram []passthrough.Extent, reserved []passthrough.Range) error {
	own := g.y.own(d)
	if own == nil {
		return errors.New("it is behind no IOMMU")
	}
	e := own.hw.(engine)
	if g.domains[e] == nil {
		if err := g.newDomain(e, ram, reserved); err != nil {
			return err
		}
	}
	for _, r := range d.Requesters() {
		m := movedRequester{e, r, g.y.s.domainAt(d.Segment, r)}
		if slices.Contains(g.moved, m) {
			continue
		}
		g.moved = append(g.moved, m)
		if err := e.move(r, m.own, g.domains[e]); err != nil {
			return err
		}
	}
	return nil
}

// hyperTransport is a range in which AMD-Vi takes addresses for messages, not for memory.
var hyperTransport = Span{0xfd << 32, 1 << 40}

func (g *guest) newDomain(e engine, ram []passthrough.Extent, reserved []passthrough.Range) error {
	top := uint64(pageBytes)
	var kept space
	for _, x := range ram {
		top = max(top, x.Guest+x.Size)
	}
	for _, r := range reserved {
		top = max(top, r.Start+r.Size)
		kept.reserve(Span{r.Start, r.Start + r.Size}) // regions may overlap
		kept.give(Span{r.Start, r.Start + r.Size})
	}
	number, err := e.nextDomain()
	if err != nil {
		return err
	}
	t, reach, err := e.newTables(top)
	if err != nil {
		e.freeDomain(number)
		return err
	}
	d := newDomain(e, number, nil, t, nil)
	g.domains[e] = d
	limit := uint64(1) << reach
	if _, is := e.(*amd); is {
		limit = hyperTransport.From
	}
	if top > limit {
		return fmt.Errorf("the guest's memory ends at %d GiB, and %v reaches %d GiB", top>>30, e, limit>>30)
	}
	return d.mapGuest(e, ram, kept)
}

func (d *Domain) mapGuest(e engine, ram []passthrough.Extent, kept space) error {
	large, bits := e.guestPages()
	mapRange, rights := d.tables.mapRange, d.rights(true)|bits
	if large {
		mapRange = d.tables.mapLarge
	}
	for _, x := range ram {
		parts := space{{x.Guest, x.Guest + x.Size}}
		for _, k := range kept {
			parts.reserve(k)
		}
		for _, s := range parts {
			if err := mapRange(s, x.Host+s.From-x.Guest, rights); err != nil {
				return err
			}
		}
	}
	for _, k := range kept {
		if err := d.tables.mapRange(k, k.From, rights); err != nil {
			return err
		}
	}
	return nil
}

// detach keeps the tables if a unit fails: it may still read them.
func (g *guest) detach() error {
	g.y.mu.Lock()
	defer g.y.mu.Unlock()
	var errs []error
	for _, m := range g.moved {
		if err := m.e.move(m.requester, g.domains[m.e], m.own); err != nil {
			errs = append(errs, fmt.Errorf("%v: %w", m.e, err))
		}
	}
	if errs != nil {
		return errors.Join(errs...)
	}
	for e, d := range g.domains {
		d.tables.free(d.tables.root)
		e.freeDomain(d.number)
	}
	g.moved, g.domains = nil, nil
	return nil
}
