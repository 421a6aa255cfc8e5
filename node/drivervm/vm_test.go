package drivervm

import (
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/internal/driverproto"
	"ringo/internal/passthrough"
	"ringo/network/ether"
)

const plenty = 64 << 30

func TestPlan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		like := func(d passthrough.Device, address string, group int, change func(*passthrough.Device)) passthrough.Device {
			d.Address, d.Group = address, group
			change(&d)
			return d
		}
		r := newRig(t, 1600<<20, nic, hba,
			like(nic, "0000:02:00.1", hba.Group, func(*passthrough.Device) {}),
			like(nic, "native", 3, func(d *passthrough.Device) { d.Driver = "igb" }),
			like(nic, "unknown", 4, func(d *passthrough.Device) { d.Product = 1 }),
			like(nic, "refused", 5, func(d *passthrough.Device) { d.DriverVMRefusal = "enable VT-d" }),
			like(nic, "skipped", 6, func(*passthrough.Device) {}),
			like(nic, "third", 7, func(*passthrough.Device) {}))
		r.plan.Choice = func(d passthrough.Device) Choice {
			return map[string]Choice{"skipped": {Skip: true}, "0000:02:00.1": {Memory: 768 << 20, VCPUs: 4}}[d.Address]
		}
		r.plan.StorageOnly = true
		r.Start(r.plan)
		g := <-r.guests
		require.Len(t, r.VMs(), 1)
		require.Len(t, r.VMs()[0].Devices, 2)
		require.Equal(t, "quiet hugepages=40 memmap=0x1000$0xe8000", g.cfg.Cmdline)
		require.EqualValues(t, []uint64{768 << 20, 4}, []uint64{g.cfg.Memory, uint64(g.cfg.VCPUs)})

		r.plan.StorageOnly = false
		r.Start(r.plan)
		g = <-r.guests
		require.Equal(t, "driver-0000:01:00.0", r.VMs()[0].Name)
		require.NotContains(t, g.cfg.Cmdline, "hugepages")
		require.EqualValues(t, []uint64{512 << 20, 2}, []uint64{g.cfg.Memory, uint64(g.cfg.VCPUs)})
		problems := r.Problems()
		require.Len(t, problems, 2)
		require.Equal(t, "the NIC refused (8086:10fb) is not used: it needs a driver VM, but enable VT-d", problems[0].Text)
		require.Regexp(t, "third .* its driver VM .*MiB", problems[1].Text)
	})
}

// TestFailures: after each kind the services hear of the end only when the card is reset, and a new run starts.
func TestFailures(t *testing.T) {
	for want, fail := range map[string]func(*fakeGuest){
		"no heartbeat":    func(*fakeGuest) { time.Sleep(silenceLimit + 2*driverproto.Heartbeat) },
		"invalid message": func(g *fakeGuest) { _, _ = io.WriteString(g.conn, "?\n") },
		"more than 2":     func(g *fakeGuest) { g.report(port(1, true), port(2, true)) },
		"EOF":             func(g *fakeGuest) { g.conn.Close() },
		"has stopped":     func(g *fakeGuest) { g.cfg.OnStop(nil, hv.Reason{Cause: hv.CausePowerOff}) },
		"reset itself": func(g *fakeGuest) {
			files, _ := g.cfg.Files()
			_, err := files.Kernel.ReadAt(make([]byte, 1), 0)
			require.Error(g.rig.t, err)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, plenty, nic)
			r.Start(r.plan)
			time.Sleep(time.Minute) // a slow start is no silence
			g := r.boot(port(0, true))
			g.beat(5 * time.Second)
			require.Equal(t, "claim prepare start", r.happened())
			require.True(t, r.Ready())
			fail(g)
			time.Sleep(2 * messageGap)
			require.Equal(t, "stop close-cards ended-reset claim prepare start", r.happened(), want)
			require.False(t, r.Ready() || r.Ports()[0].Up())
			require.Contains(t, r.Problems()[0].Text, want)
			r.boot(port(0, true))
			require.Empty(t, r.Problems())
			require.Equal(t, Usage{Ticks: 2 * 34, Memory: 1 << 20}, r.Usage(), "the time of both runs, and the memory of one")
		})
	}
}

func TestBusyHostIsNoSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, began := newRig(t, plenty, nic), time.Now()
		r.cfg.HostTime = func() time.Duration { return time.Since(began) }
		r.Start(r.plan)
		r.boot()
		time.Sleep(silenceLimit * busyFactor / 2)
		require.True(t, r.Ready())
		time.Sleep(silenceLimit * busyFactor)
		require.False(t, r.Ready())
	})
}

func TestCardThatWasNotReset(t *testing.T) {
	for _, method := range []passthrough.ResetMethod{passthrough.ResetNone, passthrough.ResetBus} {
		synctest.Test(t, func(t *testing.T) {
			d := hba
			d.Reset = method
			r := newRig(t, plenty, d)
			if method != passthrough.ResetNone {
				r.closeErr = errors.New("it does not come back")
			}
			r.Start(r.plan)
			r.boot()
			require.Equal(t, passthrough.Claim{Owner: "driver-" + d.Address, DriverVM: true, Requests: []passthrough.Request{
				{Address: d.Address, Trusted: true, NoReset: method == passthrough.ResetNone},
			}}, r.claim)
			r.VMs()[0].Restart(errors.New("killed"))
			require.Contains(t, r.happened(), "ended-not-reset")
		})
	}
}

func TestBackOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, plenty, nic)
		r.Start(r.plan)
		v := r.VMs()[0]
		g := r.boot()
		restart := func() time.Duration {
			at := time.Now()
			v.fail(errors.New("killed"))
			g = r.boot()
			return time.Since(at).Truncate(time.Second)
		}
		for _, seconds := range []time.Duration{0, 1, 2, 4, 8, 16, 30, 30} {
			require.Equal(t, seconds*time.Second, restart())
		}
		for _, waiting := range []bool{false, true} {
			if waiting {
				v.fail(errors.New("killed"))
				time.Sleep(time.Second)
			}
			at := time.Now()
			v.Restart(errors.New("by hand"))
			g = r.boot()
			require.Less(t, time.Since(at), time.Second, "an administrator's restart does not back off")
		}
		g.beat(stableRun)
		require.Zero(t, restart())
		v.fail(errors.New("killed"))
		time.Sleep(StartLimit + 2*time.Second)
		require.ErrorContains(t, v.Status().Failure, "not ready")
		require.Empty(t, r.Starting(), "the node's start does not wait for it")
	})
}

func TestPortsOutliveRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, plenty, nic)
		r.Start(r.plan)
		first := r.boot(port(0, true), port(1, false))
		p := r.Ports()[1]
		var changes atomic.Int32
		var fromCable, toFirst, toSecond counter
		p.OnChange(func() { changes.Add(1) })
		p.Connect(&fromCable)
		oldWire, frame := first.backends.NICs[1].Link, make([]ether.Frame, 1)
		oldWire.Connect(&toFirst)
		p.Send(frame) // lost without a link
		first.report(port(0, true), port(1, true))
		p.Send(frame)
		oldWire.Send(frame)
		first.backends.NICs[0].Send(frame) // of the other port

		r.VMs()[0].Restart(errors.New("killed"))
		moved := port(1, true)
		moved.MAC[1], moved.MTU = 9, 1500
		second := r.boot(moved)
		second.backends.NICs[0].Connect(&toSecond)
		p.Send(frame)
		oldWire.Send(frame) // a run that has failed reaches nobody
		second.backends.NICs[0].Send(frame)

		require.Equal(t, []counter{2, 1, 1}, []counter{fromCable, toFirst, toSecond})
		require.EqualValues(t, 3, changes.Load())
		require.Len(t, r.Ports(), 2)
		require.False(t, r.Ports()[0].Up())
		require.Equal(t, ether.MAC{2, 5: 1}, p.MAC)
		require.Equal(t, 1500, p.Features().MTU)
	})
}

func TestShutdownWaitsForTheFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, plenty, hba)
		r.Start(r.plan)
		g := r.boot()
		r.happened()
		go func() {
			r.Close(t.Context())
			r.note("closed")
		}()
		command := make([]byte, 1)
		_, err := g.conn.Read(command)
		require.NoError(t, err)
		require.EqualValues(t, driverproto.Shutdown, command[0])
		g.conn.Close()
		time.Sleep(20 * time.Second)
		require.Empty(t, r.happened())
		g.cfg.OnStop(nil, hv.Reason{Cause: hv.CausePowerOff})
		require.Equal(t, "stop close-cards ended-reset closed", r.happened())
		require.Zero(t, r.VMs()[0].Status().Failures)
	})
}

func TestConsole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines []string
		c := console{print: func(line string) { lines = append(lines, line) }}
		c.write([]byte("a\x1b[2J\r\n"))
		require.Equal(t, []string{"Linux: a?[2J"}, lines)
		flood := []byte(strings.Repeat("y\n", 1000))
		c.write(flood)
		time.Sleep(3 * consoleGap)
		c.write(flood)
		require.Len(t, lines, consoleBurst+3)
	})
}

func TestEachRunHearsTheNetworksMTU(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, plenty, nic)
		r.Start(r.plan)
		for range 2 {
			g := r.boot(port(0, true), port(1, true))
			r.Ports()[1].SetNetworkMTU(9000)
			g.expectMTU(driverproto.NetworkMTU, 1, 9000)
			g.conn.Close()
		}
	})
}

// The first port is as an init of release 0.4 reports it, which does not know the command.
func TestEachRunHearsTheCardsMTU(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, plenty, nic)
		r.Start(r.plan)
		adjustable := port(1, true)
		adjustable.CardMTU = adjustable.MTU
		g := r.boot(port(0, true), adjustable)
		for _, p := range r.Ports() {
			p.SetCardMTU(1500)
		}
		g.expectMTU(driverproto.CardMTU, 1, 1500)
		require.Equal(t, 9000, r.Ports()[1].CardMTU(), "until the init reports the change")
		g.conn.Close()

		g = r.boot(port(0, true), adjustable)
		g.expectMTU(driverproto.CardMTU, 1, 1500)
	})
}

func (g *fakeGuest) expectMTU(command byte, index, mtu int) {
	got := make([]byte, 4)
	_, err := io.ReadFull(g.conn, got)
	require.NoError(g.rig.t, err)
	require.Equal(g.rig.t, []byte{command, byte(index), byte(mtu >> 8), byte(mtu)}, got)
}
