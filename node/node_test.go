package node_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/node"
	"ringo/node/admission"
	"ringo/node/errdefs"
	"ringo/node/nodetest"
	"ringo/node/vm"
)

const mib = 1 << 20

// states are the states of all VMs in their order.
func states(n *node.Node) (list []hv.State) {
	for _, v := range n.VMs.List() {
		list = append(list, v.Status().State)
	}
	return list
}

func TestLife(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := nodetest.Load(t, 64*mib, nodetest.OneVM)
		v, err := n.VMs.Find("demo")
		require.NoError(t, err)
		require.Equal(t, hv.StateCreated, v.Status().State)

		require.NoError(t, v.Start())
		synctest.Wait()
		require.Equal(t, "ready\r\n", nodetest.Output(v))
		require.EqualValues(t, 56*mib, n.Memory.Usage().Free)
		require.ErrorIs(t, v.Start(), hv.ErrState)
		require.EqualValues(t, 56*mib, n.Memory.Usage().Free, "a refused start changes nothing")

		require.NoError(t, v.Pause(t.Context()))
		v.Terminal().Type([]byte("abc"))
		synctest.Wait()
		require.Equal(t, "ready\r\n", nodetest.Output(v))
		require.NoError(t, v.Resume())
		synctest.Wait()
		require.Equal(t, "ready\r\nabc", nodetest.Output(v))

		require.NoError(t, v.Reset())
		synctest.Wait()
		require.Equal(t, "ready\r\nabcready\r\n", nodetest.Output(v))

		require.NoError(t, v.Stop())
		synctest.Wait()
		s := v.Status()
		require.Equal(t, hv.StateStopped, s.State)
		require.Equal(t, hv.CauseStop, s.Reason.Cause)
		require.EqualValues(t, 1, s.Ends)
		require.EqualValues(t, 64*mib, n.Memory.Usage().Free)
		require.ErrorIs(t, v.Stop(), hv.ErrState)
	})
}

func TestShutdownByPowerButton(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := nodetest.Load(t, 64*mib, nodetest.OneVM)
		v := n.VMs.List()[0]
		require.NoError(t, v.Start())
		synctest.Wait()
		require.NoError(t, v.Shutdown())
		synctest.Wait()
		require.Equal(t, "ready\r\npower button\r\n", nodetest.Output(v))
		require.Equal(t, hv.CausePowerOff, v.Status().Reason.Cause)
		require.EqualValues(t, 64*mib, n.Memory.Usage().Free)
		require.Contains(t, nodetest.Logged(n), "info VM demo: powered off")
	})
}

// TestShutdownWhileTheGuestBoots: the button is pressed until the guest listens, and no
// longer than it has time.
func TestShutdownWhileTheGuestBoots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := nodetest.Load(t, 64*mib, "vms: [{name: a, memory: 8M, kernel: deaf}, {name: b, memory: 8M, kernel: deaf}, {name: c, memory: 8M, kernel: deaf}]")
		n.Autostart()
		synctest.Wait()
		listen := func(v *vm.VM) {
			v.Terminal().Type([]byte("L"))
			synctest.Wait()
			require.True(t, v.Machine().Listens())
			require.Equal(t, hv.StateRunning, v.Status().State, "what was pressed before is forgotten")
		}
		for _, v := range n.VMs.List() {
			require.NoError(t, v.Shutdown())
			require.False(t, v.Machine().Listens())
		}
		time.Sleep(21 * time.Second) // between two presses
		a, b, c := n.VMs.List()[0], n.VMs.List()[1], n.VMs.List()[2]
		listen(a)
		time.Sleep(5 * time.Second)
		synctest.Wait()
		require.Equal(t, hv.CausePowerOff, a.Status().Reason.Cause)

		require.NoError(t, b.Reset(), "a guest that somebody resets is to stay")
		synctest.Wait()
		listen(b)
		time.Sleep(bundle.DefaultShutdownTimeout)
		listen(c)
		time.Sleep(bundle.DefaultShutdownTimeout)
		synctest.Wait()
		for _, v := range []*vm.VM{b, c} {
			require.Equal(t, hv.StateRunning, v.Status().State)
		}
	})
}

func TestAutostartOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := nodetest.Load(t, 64*mib, `
vms:
  - {name: last, memory: 8M, kernel: talk, start-order: 30}
  - {name: never, memory: 8M, kernel: talk, autostart: false}
  - {name: bad, memory: 8M, kernel: broken, start-order: 5}
  - {name: second, memory: 8M, kernel: talk, start-order: 20, start-delay: 5s}
  - {name: first, memory: 8M, kernel: talk, start-order: 10}
`)
		require.Equal(t, "bad", n.VMs.First().Name())
		go n.Autostart()
		time.Sleep(4 * time.Second)
		synctest.Wait()
		require.Equal(t, []hv.State{hv.StateCreated, hv.StateCreated, hv.StateCreated, hv.StateCreated, hv.StateRunning}, states(n))
		time.Sleep(2 * time.Second)
		synctest.Wait()
		require.Equal(t, []hv.State{hv.StateRunning, hv.StateCreated, hv.StateCreated, hv.StateRunning, hv.StateRunning}, states(n))
		require.Len(t, nodetest.Logged(n), 1, "only the one that cannot start: %v", nodetest.Logged(n))
		require.Contains(t, nodetest.Logged(n)[0], "error VM bad: ")
		require.EqualValues(t, 40*mib, n.Memory.Usage().Free)
	})
}

func TestNotEnoughMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := nodetest.Load(t, 20*mib, `
vms:
  - {name: a, memory: 8M, kernel: talk}
  - name: b
    memory: 16M
    kernel: talk
`)
		a, b := n.VMs.List()[0], n.VMs.List()[1]
		require.NoError(t, a.Start())
		err := b.Start()
		require.ErrorIs(t, err, admission.ErrNoMemory)
		require.EqualError(t, err,
			"ringo.yaml:5: vms[1].memory: not enough memory: VM b needs 16 MiB, the node has 12 MiB free of 20 MiB")
		require.Equal(t, hv.StateCreated, b.Status().State)
		require.NoError(t, a.Stop())
		require.NoError(t, b.Start())
	})
}

func TestLoadLeavesOutWhatCannotRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.NewMachine(t, 64*mib)
		n, err := m.NewNode(t, `
node: {name: rack7, loglevel: error}
vms:
  - {name: good, memory: 8M, kernel: talk}
  - {name: bad, memory: 8M, kernel: talk, cpuid: {hide: [warp-drive]}}
`)
		require.ErrorIs(t, err, bundle.ErrValue)
		require.ErrorContains(t, err, "ringo.yaml:5: vms[1]: ")
		require.ErrorContains(t, err, "warp-drive")
		require.Equal(t, "rack7", n.Config.Node().Name)
		require.Len(t, n.VMs.List(), 1)
		n.Log.Warnf("not important enough")
		require.Empty(t, nodetest.Logged(n))

		_, err = n.VMs.Find("bad")
		require.ErrorIs(t, err, errdefs.ErrNoVM)
		require.EqualError(t, err, `no such VM: "bad"`)
		require.Equal(t, "; there are: good", errdefs.OtherVMs(err))
	})
}

func TestHostWithoutPowerOff(t *testing.T) {
	_, err := node.New(node.Host{})
	require.ErrorIs(t, err, node.ErrHost)
}

func TestPowerOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, n := nodetest.Load(t, 64*mib, `
vms:
  - {name: nice, memory: 8M, kernel: talk, on-poweroff: restart}
  - {name: resting, memory: 8M, kernel: talk}
  - {name: deaf, memory: 8M, kernel: deaf}
  - {name: wreck, memory: 8M, kernel: crash, on-crash: keep}
  - {name: off, memory: 8M, kernel: talk, autostart: false}
  - {name: late, memory: 8M, kernel: talk, start-order: 200, start-delay: 1h}
`)
		go n.Autostart()
		synctest.Wait()
		require.NoError(t, n.VMs.List()[1].Pause(t.Context()))
		require.Equal(t, []hv.State{
			hv.StateRunning, hv.StatePaused, hv.StateRunning, hv.StateCrashed, hv.StateCreated, hv.StateCreated,
		}, states(n))
		begin := time.Now()
		require.ErrorIs(t, n.PowerOff(t.Context()), node.ErrStillOn)
		require.Equal(t, bundle.DefaultShutdownTimeout+nodetest.PowerOffTime, time.Since(begin), "deaf is given its time")
		require.EqualValues(t, 1, m.PowerOffs.Load())
		require.EqualValues(t, 64*mib, n.Memory.Usage().Free)
		for i, want := range []hv.Cause{hv.CausePowerOff, hv.CausePowerOff} {
			require.Equal(t, want, n.VMs.List()[i].Status().Reason.Cause)
		}
		require.Contains(t, nodetest.Logged(n), "warn turned off, since they did not shut down in 1m0s: deaf")
		require.ErrorIs(t, n.VMs.List()[0].Start(), errdefs.ErrClosing)
	})
}

// The storage closes while the machine is already turning off.
func TestEndByPowersOffOnceAndInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const allowed = 5 * time.Second
		m, n := nodetest.Load(t, 64*mib, "vms: [{name: nice, memory: 8M, kernel: talk}]")
		n.OnClose(func() { time.Sleep(allowed + nodetest.PowerOffTime/2) })
		begin := time.Now()
		require.ErrorIs(t, n.EndBy(t.Context(), begin.Add(allowed), false), node.ErrStillOn)
		require.Equal(t, allowed+nodetest.PowerOffTime, time.Since(begin))
		require.EqualValues(t, 1, m.PowerOffs.Load())
	})
}

func TestPowerOffIsQuickAndCanBeGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, n := nodetest.Load(t, 64*mib, `
vms:
  - {name: nice, memory: 8M, kernel: talk}
  - {name: deaf, memory: 8M, kernel: deaf}
`)
		n.Autostart()
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.ErrorIs(t, n.PowerOff(ctx), context.DeadlineExceeded)
		require.Zero(t, m.PowerOffs.Load())
		require.Equal(t, []hv.State{hv.StateStopped, hv.StateRunning}, states(n))

		require.NoError(t, n.VMs.List()[0].Start(), "the node stays up")
		require.NoError(t, n.VMs.List()[1].Stop())
		synctest.Wait()
		begin := time.Now()
		require.ErrorIs(t, n.PowerOff(t.Context()), node.ErrStillOn)
		require.Equal(t, nodetest.PowerOffTime, time.Since(begin))
	})
}
