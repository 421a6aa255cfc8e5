package servertest

import (
	"encoding/binary"
	"sync"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/layout"
	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
	"ringo/hv"
	"ringo/node/guestagent/agenttest"
)

// RunAgent is the guest's driver for the agent's port, with an agent behind it, until stop.
func (s *Site) RunAgent(vm string, a *agenttest.Agent) (stop func()) {
	const multiport, controlIn, controlOut, in, out = 1 << 1, 2, 3, 4, 5
	t := s.t
	space, _, mmio := s.FindVM(vm).Machine().(*hv.VM).Buses()
	d := virtiotest.AttachECAM(t, space, mmio, uint64(layout.Q35ECAMBase)+2<<12, 26, 4<<20)
	d.Start(multiport, 16)
	inbox, outbox := map[int]virtio.Buffer{controlIn: d.Room(64), in: d.Room(32)}, d.Room(4096)
	offer := func(q int) {
		d.Queues[q].Add(nil, []virtio.Buffer{inbox[q]})
		d.Queues[q].Notify()
	}
	receive := func(q int) []byte {
		time.Sleep(10 * time.Millisecond)
		_, n, ok := d.Queues[q].Used()
		if !ok {
			return nil
		}
		defer offer(q)
		return d.Get(inbox[q])[:n]
	}
	send := func(q int, p []byte) {
		require.NoError(t, d.WriteAt(p, outbox.GPA))
		d.Queues[q].Add([]virtio.Buffer{{GPA: outbox.GPA, Len: uint64(len(p))}}, nil)
		d.Queues[q].Notify()
		d.Queues[q].Used()
	}
	control := func(event uint16) []byte {
		return append(binary.LittleEndian.AppendUint16([]byte{1, 0, 0, 0}, event), 1, 0)
	}
	nextControl := func() (p []byte) {
		for try := 0; p == nil && try < 3000; try++ {
			p = receive(controlIn)
		}
		return p
	}
	offer(controlIn)
	offer(in)
	send(controlOut, control(0))
	require.Equal(t, control(1), nextControl(), "the port is added")
	send(controlOut, control(3))
	require.Equal(t, append(control(7), "org.qemu.guest_agent.0"...), nextControl())
	require.Equal(t, control(6), nextControl(), "the host has it open")
	send(controlOut, control(6))
	end, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-end:
				return
			default:
			}
			if reply := a.Serve(receive(in)); len(reply) > 0 {
				send(out, reply)
			}
		}
	}()
	stop = sync.OnceFunc(func() {
		close(end)
		<-ended
	})
	t.Cleanup(stop)
	return stop
}
