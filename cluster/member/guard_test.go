package member

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/hv"
	"ringo/hv/cpuid"
	"ringo/machine/nvram"
	"ringo/node/nodetest"
	"ringo/node/storage/san"
	"ringo/storage/block"
)

// obedientLUN carries out every reservation command, so that only the host's own checks protect its holder.
type obedientLUN struct {
	block.Shared
	holder uint64
}

func (l *obedientLUN) Fences(context.Context) (block.Fences, error) {
	return block.Fences{Owner: l.holder, Keys: slices.DeleteFunc([]uint64{l.holder}, func(key uint64) bool { return key == 0 })}, nil
}

func (l *obedientLUN) Fence(_ context.Context, key uint64, _ ...uint64) error {
	l.holder = key
	return nil
}

func (l *obedientLUN) Unfence(context.Context) error {
	l.holder = 0
	return nil
}

// loneHost is the host of the node "self", with a cluster state that the test sets.
type loneHost struct {
	*host
	state    state.State
	released []uint64 // the epochs in which it has given a VM back
}

// onLoneHost runs a test on a node that has just booted. more is appended to its ringo.yaml.
func onLoneHost(t *testing.T, test func(*testing.T, *loneHost), more ...string) {
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.NewMachine(t, 64<<20)
		m.Host.SteerClock = func(time.Duration, int64) {}
		n, err := m.NewNode(t, "vms: [{name: own, memory: 8M, kernel: talk, autostart: false}]\n"+strings.Join(more, "\n"))
		require.NoError(t, err)
		h := &loneHost{state: state.State{VMs: map[string]*state.VM{}}}
		h.host = newHost(n, "self", func(_ string, epoch uint64, _ error) { h.released = append(h.released, epoch) },
			func(bool) *cpuid.Baseline { return nil })
		h.cluster = agent.Fixed{State: &h.state}
		defer func() {
			h.close()
			require.NoError(t, n.Close())
		}()
		test(t, h)
	})
}

// assign gives the VM web to this node in an epoch, with a lease.
func (h *loneHost) assign(epoch uint64, lease time.Duration) *state.VM {
	v := &state.VM{Name: "web", Definition: "{name: web, memory: 8M, kernel: talk}", On: true, Owner: "self", Epoch: epoch}
	h.state.VMs[v.Name] = v
	h.RunUntil(v.Name, time.Now().Add(lease))
	h.lockVM(v).op.Unlock()
	return v
}

func (h *loneHost) runs() bool {
	synctest.Wait()
	v, err := h.node.VMs.Find("web")
	return err == nil && v.Machine().State() == hv.StateRunning
}

// An array that has restarted knows no holder, and the VM may have run elsewhere meanwhile.
func TestOnlyALeaseRestoresAReservation(t *testing.T) {
	onLoneHost(t, func(t *testing.T, h *loneHost) {
		lun := &obedientLUN{}
		require.ErrorIs(t, h.Restore(t.Context(), "web", lun), errNoLease, "the node does not have the VM")
		h.assign(7, time.Second)
		require.NoError(t, h.Restore(t.Context(), "web", lun))
		require.EqualValues(t, 7, lun.holder)

		lun.holder = 0
		time.Sleep(time.Second)
		require.ErrorIs(t, h.Restore(t.Context(), "web", lun), errNoLease)
		require.Zero(t, lun.holder)
	})
}

// Until the next owner has fenced, the reservation is all that keeps other initiators out.
func TestOnlyTheOwnerReleasesAReservation(t *testing.T) {
	onLoneHost(t, func(t *testing.T, h *loneHost) {
		for owner, holder := range map[string]uint64{"self": 0, "other": 7, "": 7} {
			lun := &obedientLUN{holder: 7}
			h.assign(7, time.Hour).Owner = owner
			h.Release(t.Context(), "web", lun)
			require.Equal(t, holder, lun.holder, "the owner is %q", owner)
			h.Release(t.Context(), "deleted", lun)
			require.Equal(t, holder, lun.holder)
		}
	})
}

func TestOnlyEarlierOwnersArePreempted(t *testing.T) {
	onLoneHost(t, func(t *testing.T, h *loneHost) {
		h.assign(7, time.Hour)
		h.state.VMs["running"] = &state.VM{Name: "running", Owner: "other", Epoch: 5}
		h.state.VMs["off"] = &state.VM{Name: "off", Epoch: 4}
		for holder, why := range map[uint64]string{0: "", 3: "", 4: "", 7: "", 5: "VM running has it", 8: "epoch 8", san.OwnKey | 1: "not protected"} {
			lun := &obedientLUN{holder: holder}
			err := h.Reserve(t.Context(), "web", lun)
			if why == "" {
				require.NoError(t, err)
				require.EqualValues(t, 7, lun.holder)
			} else {
				require.ErrorIs(t, err, block.ErrFenced)
				require.ErrorContains(t, err, why)
				require.Equal(t, holder, lun.holder)
			}
		}
	})
}

// A start that has failed is tried again later. By then the VM may have left.
func TestLateRetryStartsNoVM(t *testing.T) {
	onLoneHost(t, func(t *testing.T, h *loneHost) {
		old := h.assign(7, time.Hour)
		g := h.vms["web"]
		v := h.assign(8, time.Hour)
		h.retryRun(g, old)
		require.False(t, h.runs(), "in an earlier epoch")
		h.retryRun(g, v)
		require.True(t, h.runs())

		h.assign(9, time.Hour)
		h.Halt("web")
		v = h.assign(10, time.Hour)
		g = h.vms["web"]
		h.Halt("web")
		h.retryRun(g, v)
		require.False(t, h.runs(), "after a halt")
	})
}

// The cluster starts a VM that was given back at once, without waiting for a lease.
func TestOnlyAStoppedVMIsGivenBackAndOnlyOnce(t *testing.T) {
	onLoneHost(t, func(t *testing.T, h *loneHost) {
		v := h.assign(7, time.Hour)
		h.Run(v)
		g := h.vms["web"]
		h.releaseIfStopped("web", g, nil)
		require.True(t, h.runs())
		require.Empty(t, h.released)

		h.Lost("web", block.ErrFenced)
		h.Lost("web", block.ErrFenced)
		h.Lost("unknown", block.ErrFenced)
		h.releaseIfStopped("web", g, nil)
		h.Run(v)
		require.False(t, h.runs())
		require.Equal(t, []uint64{7}, h.released)

		h.Run(h.assign(8, time.Hour))
		require.True(t, h.runs())
		h.Halt("web")
		h.evict("web", block.ErrFenced)
		h.releaseIfStopped("web", g, nil)
		require.Equal(t, []uint64{7}, h.released)
	})
}

func TestVMFollowsItsLease(t *testing.T) {
	onLoneHost(t, func(t *testing.T, h *loneHost) {
		h.Run(h.assign(7, time.Second))
		require.True(t, h.runs())
		h.RunUntil("web", time.Now().Add(time.Minute))
		time.Sleep(30 * time.Second)
		require.True(t, h.runs())
		h.RunUntil("web", time.Now().Add(-time.Second))
		time.Sleep(time.Second)
		require.False(t, h.runs())
	})
}

// The cluster ignores a release before it has let the VM run in the new epoch.
func TestVMBetweenTwoEpochsIsGivenBackByItsRun(t *testing.T) {
	onLoneHost(t, func(t *testing.T, h *loneHost) {
		h.Run(h.assign(7, time.Hour))
		v := h.assign(8, time.Hour)
		h.Lost("web", block.ErrFenced)
		require.Empty(t, h.released)
		h.Run(v)
		require.Equal(t, []uint64{8}, h.released)
	})
}

func TestVMGetsTheClustersNewDefinition(t *testing.T) {
	onLoneHost(t, func(t *testing.T, h *loneHost) {
		v := h.assign(7, time.Hour)
		changed := strings.Replace(v.Definition, "8M", "16M", 1)
		h.redefine(&state.VM{Name: "web", Definition: changed}) // before the node has the VM
		h.Run(v)
		h.redefine(&state.VM{Name: "web", Definition: changed})
		require.EqualValues(t, 16<<20, h.vms["web"].vm.Latest().Memory)
	})
}

func TestNVRAMIsStoredBeforeAVMIsGivenBack(t *testing.T) {
	onLoneHost(t, func(t *testing.T, h *loneHost) {
		var stored []byte
		h.proposeNVRAM = func(_ context.Context, n *state.SetNVRAM) error {
			stored = n.Content
			return nil
		}
		h.Run(h.assign(7, time.Hour))
		content, err := (&nvram.Record{ClockOffset: time.Hour, ClockSet: true}).Encode()
		require.NoError(t, err)
		g := h.vms["web"]
		g.vm.Machine().(*hv.VM).NVRAM().Set(content)
		h.ended("web", g, nil)
		require.Equal(t, content, stored)
	})
}

func TestAnHAVMWaitsForTheTimeServerAfterABoot(t *testing.T) {
	onLoneHost(t, func(t *testing.T, h *loneHost) {
		h.Run(h.assign(1, time.Minute))
		time.Sleep(9 * time.Second)
		require.False(t, h.runs())
		time.Sleep(2 * time.Second)
		require.True(t, h.runs())
	}, "node: {ntp: [192.0.2.1]}")
}
