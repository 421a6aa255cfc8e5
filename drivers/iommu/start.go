package iommu

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"ringo/drivers/iommu/firmware"
	"ringo/drivers/pci"
	"ringo/nucleus"
)

// Config is what Start needs of the machine.
type Config struct {
	Machine pci.Machine
	Devices []*pci.Device // none has a driver yet
	// RAM is where the machine has memory. Devices get their addresses from there: a
	// bridge passes on what lies among a neighbour's registers without asking anybody.
	RAM []Span
	// X2APIC says that APIC IDs have 32 bits. IOAPICs has the pin count of each I/O APIC,
	// and RoutePins routes those pins through the IOMMU.
	X2APIC    bool
	IOAPICs   map[uint8]uint32
	RoutePins func(nucleus.PinRouter) error
	// Log takes a line for each thing that goes wrong from now on.
	Log func(string)

	clean func(entries) // instead of dma.WriteBack, for tests
}

// Start confines each device to a domain of its own, and turns the IOMMUs on. After an
// error devices reach all of memory, as before. Without IOMMUs the result is nil.
func (f Found) Start(c Config) (*System, error) {
	if f.units == nil {
		return nil, nil
	}
	s := &starter{Config: c, table: f.Table, domains: map[place]*Domain{}}
	err := s.start(f.units)
	if err != nil {
		_ = f.Leave()
		for _, i := range s.interrupts {
			_ = i.Close()
		}
		for _, d := range c.Devices {
			d.Roam()
			d.SendBy(nil)
		}
		return nil, unused(err)
	}
	return &System{s: s}, nil
}

// Leave turns the units off: devices reach all of memory, though the firmware or whoever
// ran before may have left them something else.
func (f Found) Leave() error {
	var errs []error
	for i := range f.units {
		var e engine = &vtd{unit: &f.units[i]}
		if f.Table.Name == "IVRS" {
			e = &amd{unit: &f.units[i]}
		}
		if err := e.leave(); err != nil {
			errs = append(errs, fmt.Errorf("%v cannot be turned off: %w", e, err))
		}
	}
	return errors.Join(errs...)
}

// place is where requests of a domain come from.
type place struct {
	segment, requester uint16
}

// starter makes the domains.
type starter struct {
	Config
	table   *firmware.Table
	units   []engine
	mu      sync.Mutex        // over domains, once the units work
	domains map[place]*Domain // by each number that their devices have
	// strangers are devices that no scan has found.
	strangers  strays
	interrupts []pci.Interrupt
}

func (s *starter) start(found []unit) error {
	for i := range found {
		u := &found[i]
		u.mem, u.broken = s.Machine.DMA(), s.brokenOnce(u)
		e, err := s.newEngine(u)
		if err != nil {
			return fmt.Errorf("%v: %w", u, err)
		}
		s.units = append(s.units, e)
	}
	for _, d := range s.Devices {
		d.EnableACS()
		if e := unitOf(s.Machine, s.units, d); e != nil {
			if err := s.confine(e, d); err != nil {
				return fmt.Errorf("%v: %w", d, err)
			}
		}
	}
	for _, e := range s.units {
		i, err := e.listen(s.Config)
		if err != nil {
			return fmt.Errorf("%v: %w", e, err)
		}
		s.interrupts = append(s.interrupts, i)
		go watch(e, i, func(f fault) { s.tell(e, f) })
		if err := e.start(); err != nil {
			return fmt.Errorf("%v: %w", e, err)
		}
	}
	return s.remapInterrupts()
}

func (s *starter) newEngine(u *unit) (engine, error) {
	if s.table.Name == "IVRS" {
		return newAMD(u, s.Config)
	}
	return newVTD(u, s.Config)
}

// remapInterrupts has each device send its own interrupts only.
func (s *starter) remapInterrupts() error {
	if s.table.Name == "IVRS" {
		for _, d := range s.Devices {
			if a, ok := unitOf(s.Machine, s.units, d).(*amd); ok {
				a.guardBy(d, d.DMA().(*Domain))
			}
		}
		return nil
	}
	var units []*vtd
	for _, e := range s.units {
		units = append(units, e.(*vtd))
	}
	return s.remapByTable(units)
}

// brokenOnce makes the function that tells of a unit that fails at work.
func (s *starter) brokenOnce(u *unit) func(error) {
	var once sync.Once
	return func(err error) {
		once.Do(func() {
			s.Log(fmt.Sprintf("%v fails, so devices may reach memory that was taken from them; restart the machine: %v", u, err))
		})
	}
}

// confine gives a device its domain, which it has in common with those that the IOMMU
// takes for the same requester.
func (s *starter) confine(e engine, d *pci.Device) error {
	d.Alias = aliasOf(e, d)
	requesters := d.Requesters()
	key := place{d.Segment, requesters[len(requesters)-1]}
	domain := s.domains[key]
	if domain == nil {
		var err error
		if domain, err = s.newDomain(e); err != nil {
			return err
		}
	}
	domain.strays.devices = append(domain.strays.devices, d)
	for _, r := range s.reserved(d) {
		if err := domain.keep(r); err != nil {
			return err
		}
	}
	for _, r := range requesters {
		if err := e.attach(r, domain); err != nil {
			return err
		}
		s.domains[place{d.Segment, r}] = domain
	}
	d.Confine(domain)
	return nil
}

// aliasOf returns the requester ID that the firmware names for a device, or 0.
func aliasOf(e engine, d *pci.Device) (alias uint16) {
	for _, scope := range e.home().Scopes {
		if scope.Alias != 0 && scope.From <= d.Requester() && d.Requester() <= scope.To {
			alias = scope.Alias
		}
	}
	return alias
}

// domainAt returns a requester's own domain, or nil.
func (s *starter) domainAt(segment, requester uint16) *Domain {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.domains[place{segment, requester}]
}

// reserved is the memory that the firmware has given to a device.
func (s *starter) reserved(d *pci.Device) (all []Span) {
	for _, r := range s.table.Reserved {
		if names(s.Machine, r.Segment, r.Scopes, d) {
			all = append(all, Span{r.First &^ (pageBytes - 1), (r.Last | (pageBytes - 1)) + 1})
		}
	}
	return all
}

func (s *starter) newDomain(e engine) (*Domain, error) {
	number, err := e.nextDomain()
	if err != nil {
		return nil, err
	}
	top := uint64(0)
	for _, r := range s.RAM {
		top = max(top, r.To)
	}
	t, reach, err := e.newTables(top)
	if err != nil {
		return nil, err
	}
	return newDomain(e, number, s.Machine.DMA(), t, newSpace(s.RAM, 1<<reach)), nil
}

// tell logs what a device did wrong.
func (s *starter) tell(e engine, f fault) {
	who, what := &s.strangers, f.String()
	if d := s.domainAt(e.home().Segment, f.requester); d != nil {
		who = &d.strays
	} else {
		what = fmt.Sprintf("at %v %s", pci.AddressOf(e.home().Segment, f.requester), what)
	}
	if line := who.note(time.Now(), f.requester, what); line != "" {
		s.Log(line)
	}
	if who.hush() {
		s.Log(who.lockedName(f.requester) + " goes on, so it cannot use memory any more")
	}
}
