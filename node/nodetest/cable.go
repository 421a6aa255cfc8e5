package nodetest

import (
	"sync/atomic"

	"ringo/network/ether"
	"ringo/network/nettest"
)

// Patch is a NIC whose cable can be pulled, or lose all frames while it has a link.
type Patch struct {
	ether.Link
	MTU         int
	Down, Lossy atomic.Bool
	changed     func()
}

// Up implements ether.Link.
func (p *Patch) Up() bool { return !p.Down.Load() }

// OnChange implements ether.Link.
func (p *Patch) OnChange(f func()) { p.changed = f }

// Features implements ether.Link.
func (p *Patch) Features() ether.Features { return ether.Features{MTU: p.MTU} }

// Send implements ether.Link.
func (p *Patch) Send(batch []ether.Frame) int {
	if p.Down.Load() || p.Lossy.Load() {
		return len(batch)
	}
	return p.Link.Send(batch)
}

// Pull unplugs the cable, or plugs it in.
func (p *Patch) Pull(out bool) {
	p.Down.Store(out)
	p.changed()
}

// Patches returns the ends of two cables.
func Patches() (here, there [2]*Patch) {
	for i := range here {
		a, b := nettest.Cable()
		here[i], there[i] = &Patch{Link: a, MTU: 1500}, &Patch{Link: b, MTU: 1500}
	}
	return here, there
}
