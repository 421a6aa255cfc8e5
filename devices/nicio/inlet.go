package nicio

import (
	"sync/atomic"

	"ringo/network/ether"
)

// Inlet is the port through which a link reaches a NIC.
//
// A frame's sender works for others too: it is an uplink's receiver, or another VM's vCPU. So a panic in the NIC ends
// the NIC's own VM, and the sender goes on.
type Inlet struct {
	ether.Port
	cfg    *Config
	broken atomic.Bool // the NIC may be half changed, and gets no more frames
}

// NewInlet returns the inlet of a NIC that takes frames at port.
func (c *Config) NewInlet(port ether.Port) *Inlet { return &Inlet{Port: port, cfg: c} }

// Send implements ether.Port.
func (in *Inlet) Send(batch []ether.Frame) int {
	if in.broken.Load() {
		return 0
	}
	defer in.guard()
	return in.Port.Send(batch)
}

func (in *Inlet) guard() {
	if p := recover(); p != nil {
		in.broken.Store(true)
		in.cfg.Panicked(in.cfg.Name, p)
	}
}
