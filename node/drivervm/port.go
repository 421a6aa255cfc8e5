package drivervm

import (
	"sync"
	"sync/atomic"

	"ringo/internal/driverproto"
	"ringo/network/ether"
)

// Port is a port of a NIC in a driver VM. It is an ether.Link that outlives the VM's runs, and is down
// between them.
type Port struct {
	VM     *VM
	Driver string // Linux's
	MAC    ether.MAC

	id      string
	mtu     atomic.Int32
	inUse   atomic.Int32         // the MTU of its network
	cardMTU atomic.Int32         // as the init has reported it
	wanted  atomic.Int32         // the MTU that the card shall have; 0 leaves it
	wire    atomic.Pointer[wire] // nil while the link is down
	changed atomic.Pointer[func()]
	out     receiver // of the frames from the cable
}

var _ ether.Link = (*Port)(nil)

// Send implements ether.Port.
func (p *Port) Send(batch []ether.Frame) int {
	if w := p.wire.Load(); w != nil {
		return w.guest.send(batch)
	}
	return len(batch) // lost, as on a cable that is not plugged in
}

// Features implements ether.Port. Linux does in software what the card lacks.
func (p *Port) Features() ether.Features { return features(int(p.mtu.Load())) }

func features(mtu int) ether.Features {
	return ether.Features{Checksum: true, TCP4: true, TCP6: true, MTU: mtu}
}

// SetNetworkMTU says how large the frames of the port's network are, which decides how many Linux merges.
func (p *Port) SetNetworkMTU(mtu int) {
	p.inUse.Store(int32(mtu))
	p.VM.ports.changed.Notify()
}

// CardMTU returns the MTU to which the card is set. It is 0 if the card always has that of Features.
func (p *Port) CardMTU() int { return int(p.cardMTU.Load()) }

// SetCardMTU asks for an MTU of the card, in this run and in later ones. Most cards take their link down for the change.
func (p *Port) SetCardMTU(mtu int) {
	p.wanted.Store(int32(mtu))
	p.VM.ports.changed.Notify()
}

// Connect implements ether.Link.
func (p *Port) Connect(to ether.Port) { p.out.set(to) }

// Up implements ether.Link.
func (p *Port) Up() bool { return p.wire.Load() != nil }

// OnChange implements ether.Link.
func (p *Port) OnChange(f func()) { p.changed.Store(&f) }

// Close implements ether.Link. The VM goes on.
func (p *Port) Close() error {
	p.Connect(nil)
	return nil
}

func (p *Port) setWire(w *wire) {
	if old := p.wire.Swap(w); (old == nil) == (w == nil) {
		return
	}
	if f := p.changed.Load(); f != nil && *f != nil {
		(*f)()
	}
}

// wire is the link of one virtio-net device of one run.
type wire struct {
	port  atomic.Pointer[Port] // nil until the init has joined one, and after the run
	guest receiver
}

func (w *wire) Send(batch []ether.Frame) int {
	if p := w.port.Load(); p != nil {
		return p.out.send(batch)
	}
	return len(batch)
}

func (w *wire) Features() ether.Features { return features(driverproto.MaxMTU) }
func (w *wire) Connect(to ether.Port)    { w.guest.set(to) }
func (w *wire) Up() bool                 { return true }
func (w *wire) OnChange(func())          {}

func (w *wire) Close() error {
	w.Connect(nil)
	return nil
}

// receiver is where frames go. When set returns, the one before gets no more.
type receiver struct {
	mu sync.RWMutex
	to ether.Port
}

func (r *receiver) set(to ether.Port) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.to = to
}

func (r *receiver) send(batch []ether.Frame) int {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if r.to == nil {
		return len(batch)
	}
	return r.to.Send(batch)
}
