package drivervm

import (
	"fmt"
	"slices"
	"sync"

	"ringo/internal/driverproto"
	"ringo/internal/wait"
	"ringo/machine"
)

// ports is the service for a VM's NICs.
type ports struct {
	vm *VM
	// wires is the number of virtio-net devices. Only the driver knows how many ports a function has;
	// some have two.
	wires   int
	current []*wire // of the run

	changed wait.Signal // there may be an MTU to tell

	mu  sync.Mutex
	all []*Port
}

func (s *ports) countWires() {
	for _, d := range s.vm.Devices {
		if isNIC(d) {
			s.wires = min(s.wires+2, driverproto.MaxPorts)
		}
	}
}

func (s *ports) list() []*Port {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.all)
}

// Prepare implements Service.
func (s *ports) Prepare(_ *Run, b *machine.Backends) error {
	s.current = nil
	for i := range s.wires {
		w := new(wire)
		s.current = append(s.current, w)
		b.NICs = append(b.NICs, machine.NIC{Link: w, MAC: driverproto.WireMAC(i), Coalesce: true})
	}
	return nil
}

// Ended implements Service. The ports are disconnected already.
func (s *ports) Ended(*Run, bool) { s.current = nil }

// disconnect takes all links down.
func (s *ports) disconnect() { _ = s.update(nil) }

// update follows the ports that the init reports. A port keeps its first address and driver.
func (s *ports) update(reported []driverproto.Port) error {
	known := s.list()
	all := known
	for _, r := range reported {
		if !slices.ContainsFunc(known, func(p *Port) bool { return p.id == r.ID }) {
			all = append(all, &Port{VM: s.vm, Driver: r.Driver, MAC: r.MAC, id: r.ID})
		}
	}
	if len(all) > s.wires || len(reported) > len(s.current) {
		return fmt.Errorf("%w: it has reported more than %d ports", driverproto.ErrProtocol, s.wires)
	}
	joined := make([]*Port, len(s.current))
	for _, p := range all {
		i := slices.IndexFunc(reported, func(r driverproto.Port) bool { return r.ID == p.id })
		if i < 0 {
			p.setWire(nil)
			continue
		}
		joined[i] = p
		p.mtu.Store(int32(reported[i].MTU))
	}
	for i, w := range s.current {
		p := joined[i]
		w.port.Store(p)
		if p != nil && reported[i].Up {
			p.setWire(w)
		} else if p != nil {
			p.setWire(nil)
		}
		if p != nil { // after the link's state, so that whoever sees the new MTU also sees the link down
			p.cardMTU.Store(int32(reported[i].CardMTU))
		}
	}
	s.changed.Notify()
	if len(all) > len(known) {
		s.mu.Lock()
		s.all = all
		s.mu.Unlock()
		if added := s.vm.cfg.PortAdded; added != nil {
			added()
		}
	}
	return nil
}
