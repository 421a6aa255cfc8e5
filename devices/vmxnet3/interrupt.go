package vmxnet3

import (
	"ringo/internal/locked"
	"ringo/memory"
)

const eventLink = 1 << 2 // Linux: VMXNET3_ECR_LINK

// raise makes an interrupt pending. mu is held.
func (n *NIC) raise(interrupt uint8) {
	n.pending |= 1 << interrupt
	n.deliverInterrupt(interrupt)
}

// deliverInterrupt signals an interrupt if it is pending and not masked. mu is held.
func (n *NIC) deliverInterrupt(interrupt uint8) {
	bit := uint32(1) << interrupt
	if n.pending&^n.masked&bit == 0 {
		return
	}
	n.pending &^= bit
	if n.autoMask {
		n.masked |= bit
	}
	switch {
	case n.function.MSIX():
		n.function.Signal(int(interrupt))
	case n.function.MSIEnabled():
		n.function.SignalMSI()
	default:
		n.setPin(true)
	}
}

func (n *NIC) setPin(level bool) {
	n.asserted = level
	n.intx.Set(level)
}

func (n *NIC) setMask(interrupt uint8, masked bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if masked {
		n.masked |= 1 << interrupt
		return
	}
	n.masked &^= 1 << interrupt
	n.deliverInterrupt(interrupt)
}

// reportLink tells the driver of a change of the link. turn is held.
func (n *NIC) reportLink() {
	if !n.takeLinkEvent() {
		return
	}
	n.setEvents(n.events | eventLink)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.raise(n.eventInterrupt)
}

func (n *NIC) takeLinkEvent() (due bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	due = n.linkEventDue && n.mayDMA()
	n.linkEventDue = n.linkEventDue && !due
	return due
}

// setEvents changes the events, which the driver reads in its own memory. turn is held.
func (n *NIC) setEvents(events uint32) {
	locked.Do(&n.mu, func() { n.events = events })
	if !locked.Get(&n.mu, n.mayDMA) {
		return
	}
	var word [4]byte
	le.PutUint32(word[:], events)
	if err := n.cfg.Memory.WriteAt(word[:], memory.GPA(n.shared+sharedEvents)); err != nil {
		n.halt(err)
	}
}
