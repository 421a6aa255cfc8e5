package main

import (
	"errors"
	"slices"
	"sync"
	"time"

	"ringo/network/ether"
	"ringo/qemu-tests/pathspeed"
)

// measureConnections measures each of pathspeed.Ways. The bundle has a client
// VM and a server VM for each way. Only their NICs are used; the VMs do not
// run.
func (m *machine) measureConnections() error {
	m.networks.SetFirewall(m.bundle)
	m.networks.SetNAT(m.bundle)
	time.Sleep(bootRest)
	for i, way := range pathspeed.Ways {
		var ends [2]end
		for side := range ends {
			nic, err := m.networks.Plug(&m.bundle.VMs[2*i+side], 0, false, nil, nil)
			if err != nil {
				return err
			}
			ends[side].link = nic.Link
			nic.Link.Connect(&ends[side])
		}
		err := pathspeed.ConnectionBench{
			Meter: busyTicks, Way: way,
			Send:    func(from int, frame []byte) error { return ends[from].send(frame) },
			Receive: func(at int) []byte { return ends[at].receive() },
		}.Run()
		if err := errors.Join(err, ends[0].link.Close(), ends[1].link.Close()); err != nil {
			return err
		}
	}
	return nil
}

// end stands for a guest's NIC.
type end struct {
	link   ether.Link
	pieces [1][]byte
	frames [1]ether.Frame

	mu          sync.Mutex
	ring        [64][]byte
	read, write uint
}

func (e *end) send(frame []byte) error {
	e.pieces[0] = frame
	e.frames[0] = ether.Frame{Pieces: e.pieces[:], Len: len(frame)}
	e.link.Send(e.frames[:])
	return nil
}

// Features implements ether.Port.
func (*end) Features() ether.Features { return ether.Features{MTU: 1500} }

// Send implements ether.Port.
func (e *end) Send(batch []ether.Frame) int {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, f := range batch {
		slot := &e.ring[e.write%uint(len(e.ring))]
		*slot = slices.Grow((*slot)[:0], f.Len)
		for _, p := range f.Pieces {
			*slot = append(*slot, p...)
		}
		e.write++
	}
	return len(batch)
}

func (e *end) receive() []byte {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.read == e.write {
		return nil
	}
	e.read++
	return e.ring[(e.read-1)%uint(len(e.ring))]
}
