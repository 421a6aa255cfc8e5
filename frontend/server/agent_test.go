package server_test

import (
	"encoding/binary"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/boot/layout"
	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
	"ringo/frontend/server/servertest"
	"ringo/node/guestagent/agenttest"
)

// runAgent is the guest's driver for the agent's port, with an agent behind it, until stop.
func runAgent(t *testing.T, s *servertest.Site, vm string, a *agenttest.Agent) (stop func()) {
	const multiport, controlIn, controlOut, in, out = 1 << 1, 2, 3, 4, 5
	space, _, mmio := machineOf(t, s, vm).Buses()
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
	offer(controlIn)
	offer(in)
	send(controlOut, control(0))
	require.Equal(t, control(1), receive(controlIn), "the port is added")
	send(controlOut, control(3))
	require.Equal(t, append(control(7), "org.qemu.guest_agent.0"...), receive(controlIn))
	require.Equal(t, control(6), receive(controlIn), "the host has it open")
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
	stop = sync.OnceFunc(func() { close(end); <-ended })
	t.Cleanup(stop)
	return stop
}

func withAgent(t *testing.T, test func(t *testing.T, s *site, a *agenttest.Agent, stop func())) {
	onFakeClock(t, func(t *testing.T) {
		s, a := &site{install(t).Add("a"), t}, &agenttest.Agent{}
		s.AddISO("root", "root")
		_, err := s.As("ann").VMs().Create(t.Context(), v1.Definition{
			Name: "db", Machine: "ringo-3", Memory: 8 * mib, Kernel: "talk", Agent: true, Disks: []v1.DefinedDisk{{Volume: "main/root"}},
		})
		require.NoError(t, err)
		s.act("db", "start")
		stop := runAgent(t, s.Site, "db", a)
		time.Sleep(2 * time.Second)
		test(t, s, a, stop)
	})
}

var freezeAndThaw = []string{"guest-fsfreeze-freeze", "guest-fsfreeze-thaw"}

func TestAgentServesSnapshotsClonesAndReverts(t *testing.T) {
	withAgent(t, func(t *testing.T, s *site, a *agenttest.Agent, stop func()) {
		c := s.As("ann")
		require.Equal(t, []string{"192.0.2.7", "2001:db8::7"}, s.details("db").Addresses)
		_, err := finish(t, c)(c.VMs().Clone(t.Context(), "db", client.Any, "copy"))
		require.NoError(t, err)
		require.Equal(t, freezeAndThaw, a.Commands())
		require.Equal(t, "main/copy-root", s.details("copy").Definition.Disks[0].Volume)
		left, err := c.Snapshots().List(t.Context(), "db")
		require.NoError(t, err)
		require.Empty(t, left)

		_, err = finish(t, c)(c.Snapshots().Take(t.Context(), "db", v1.NewSnapshot{Name: "one"}))
		require.NoError(t, err)
		require.Equal(t, freezeAndThaw, a.Commands())
		stop()
		time.Sleep(time.Minute)
		require.Empty(t, s.details("db").Addresses, "the agent is silent")
		_, err = finish(t, c)(c.Snapshots().Revert(t.Context(), "db", "one"))
		require.NoError(t, err)
		runAgent(t, s.Site, "db", a)
		time.Sleep(10 * time.Second)
		require.Equal(t, []string{"guest-fsfreeze-thaw", "guest-set-time"}, a.Commands(), "the snapshot is of a frozen guest")
		_, clock := a.State()
		require.WithinDuration(t, time.Now(), clock, 10*time.Second)
	})
}

func TestGuestIsThawedAfterAFreezeWithoutAnswer(t *testing.T) {
	withAgent(t, func(t *testing.T, s *site, a *agenttest.Agent, _ func()) {
		c := s.As("ann")
		a.Override("guest-fsfreeze-freeze", "")
		_, err := finish(t, c)(c.Snapshots().Take(t.Context(), "db", v1.NewSnapshot{Name: "late", DisksOnly: true}))
		require.NoError(t, err)
		time.Sleep(2 * time.Second)
		require.Equal(t, freezeAndThaw, a.Commands())

		task, err := c.Snapshots().Take(t.Context(), "db", v1.NewSnapshot{Name: "canceled"})
		require.NoError(t, err)
		time.Sleep(2 * time.Second)
		require.NoError(t, c.Tasks().Cancel(t.Context(), task.ID))
		time.Sleep(2 * time.Second)
		require.Equal(t, freezeAndThaw, a.Commands())
		left, _ := c.Snapshots().List(t.Context(), "db")
		require.Len(t, left, 1)
	})
}

func TestShutdownByAgentFallsBackToThePowerButton(t *testing.T) {
	withAgent(t, func(t *testing.T, s *site, a *agenttest.Agent, stop func()) {
		s.act("db", "shutdown")
		time.Sleep(2 * time.Second)
		require.Equal(t, []string{"guest-shutdown"}, a.Commands())
		require.Equal(t, v1.StateRunning, s.details("db").State, "this guest obeys only the button")
		stop()
		s.act("db", "shutdown")
		time.Sleep(4 * time.Second)
		require.Equal(t, v1.StateStopped, s.details("db").State)
	})
}

// TestAgentWithBlockedCommands: one command that keeps failing does not keep the others from being sent.
func TestAgentWithBlockedCommands(t *testing.T) {
	withAgent(t, func(t *testing.T, s *site, a *agenttest.Agent, stop func()) {
		c := s.As("ann")
		for _, command := range freezeAndThaw {
			a.Override(command, `{"error": {"class": "CommandNotFound", "desc": "the command has been disabled"}}`+"\n")
		}
		_, err := finish(t, c)(c.Snapshots().Take(t.Context(), "db", v1.NewSnapshot{Name: "one"}))
		require.NoError(t, err)
		a.Override("guest-network-get-interfaces", `{"return": [{"ip-addresses": [{"ip-address": "192.0.2.8"}]}]}`+"\n")
		time.Sleep(20 * time.Second)
		require.Equal(t, []string{"192.0.2.8"}, s.details("db").Addresses)

		stop()
		_, err = finish(t, c)(c.Snapshots().Revert(t.Context(), "db", "one"))
		require.NoError(t, err)
		a.Override("guest-set-time", "")
		runAgent(t, s.Site, "db", a)
		time.Sleep(20 * time.Second)
		require.Contains(t, a.Commands(), "guest-set-time")
		require.Equal(t, []string{"192.0.2.8"}, s.details("db").Addresses)
	})
}
