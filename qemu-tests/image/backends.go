package main

import (
	"slices"

	"ringo/hv"
	"ringo/machine"
	"ringo/network/ether"
	"ringo/network/nettest"
	vswitch "ringo/network/switch"
	"ringo/storage/ram"
)

// backendsOf gives a guest a disk in memory and a NIC on a network where
// somebody sends every frame back.
func backendsOf(h *hv.Host) func() (*machine.Backends, error) {
	return func() (*machine.Backends, error) {
		disk, err := ram.NewSparse(4<<20, nil, h.Frames)
		if err != nil {
			return nil, err
		}
		lan, err := vswitch.New(vswitch.Config{})
		if err != nil {
			return nil, err
		}
		guest, mirror := ether.MAC{2, 0, 0, 0, 0, 1}, ether.MAC{2, 0, 0, 0, 0, 2}
		far, err := lan.Add(vswitch.PortConfig{Name: "mirror", MAC: mirror})
		if err != nil {
			return nil, err
		}
		far.Connect(newEcho(far, mirror))
		near, err := lan.Add(vswitch.PortConfig{Name: "guest", MAC: guest})
		return &machine.Backends{
			Disks: []machine.Disk{{Disk: disk, InMemory: true}},
			NICs:  []machine.NIC{{Link: near, MAC: guest}},
		}, err
	}
}

// onSCSIAndVmxnet3 gives a disk and a NIC other devices.
func onSCSIAndVmxnet3(bus machine.Bus, open func() (*machine.Backends, error)) func() (*machine.Backends, error) {
	return func() (*machine.Backends, error) {
		b, err := open()
		if err == nil {
			b.Disks[0].Bus, b.NICs[0].Model = bus, machine.ModelVmxnet3
		}
		return b, err
	}
}

// idleBackends returns n disks, and n NICs on a network of its own.
func idleBackends(n int) func() (*machine.Backends, error) {
	return func() (*machine.Backends, error) {
		c := &machine.Backends{}
		lan, err := vswitch.New(vswitch.Config{})
		for i := range n {
			if err != nil {
				break
			}
			var p *vswitch.Port
			mac := ether.MAC{2, 0, 0, 0, 0, byte(i)}
			if p, err = lan.Add(vswitch.PortConfig{MAC: mac}); err == nil {
				c.Disks = append(c.Disks, machine.Disk{Disk: ram.NewBytes(make([]byte, 4096), false)})
				c.NICs = append(c.NICs, machine.NIC{Link: p, MAC: mac})
			}
		}
		return c, err
	}
}

// echo sends frames back to where they came from.
type echo struct {
	own    ether.MAC
	frames chan []byte
}

func newEcho(port ether.Port, own ether.MAC) *echo {
	e := &echo{own: own, frames: make(chan []byte, 16)}
	go func() {
		for f := range e.frames {
			port.Send([]ether.Frame{nettest.Frame(f)})
		}
	}()
	return e
}

func (e *echo) Features() ether.Features { return nettest.All }

// Send takes frames as long as there is room.
func (e *echo) Send(batch []ether.Frame) int {
	for i, f := range batch {
		data := slices.Concat(f.Pieces...)
		copy(data, data[6:12])
		copy(data[6:], e.own[:])
		select {
		case e.frames <- data:
		default:
			return i
		}
	}
	return len(batch)
}
