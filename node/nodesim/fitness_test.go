package nodesim

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/node/health"
	"ringo/storage/catalog"
	"ringo/testkit/tier"
)

// pairBesideLeader starts the ledger as a fault-tolerant VM on three nodes. The leader has neither a side of the pair nor
// a copy of the volume, so a cut between the other two costs no lease. The primary has the first copy.
func (w *world) pairBesideLeader(copies int) *ftWorld {
	f, leader := &ftWorld{changer: &changer{world: w}, observer: w.newObserver()}, w.leader()
	f.primary = w.another(leader)
	volume := ""
	for n := 0; volume == ""; n++ {
		name := fmt.Sprint(ledgerVM, n)
		require.NoError(w.t, leader.pool().CreateWith(name, ledgerSectors*blockSize, copies))
		legs := leader.volume(name).Legs
		if w.layout.kind != ownDisks {
			volume = name
		} else if !slices.ContainsFunc(legs, func(g catalog.Leg) bool { return w.hostOf(g) == leader }) {
			volume, f.primary = name, w.hostOf(legs[0])
		}
	}
	time.Sleep(time.Second)
	w.must(leader, http.MethodPost, "/v1/cluster/drain", v1.Drain{HAOnly: true})
	d := definition(ledgerVM, onPool(volume))
	d.Memory, d.Kernel = 8*mib, ledgerVM
	d.NICs = []v1.DefinedNIC{{Network: "lan", MAC: ledgerMAC.String()}}
	w.protect(d)
	f.awaitAnswers()
	if at := f.machine(f.vm().Owner); at != f.primary {
		w.must(at, http.MethodPost, ledgerPath+"/move", v1.Move{To: f.primary.name})
	}
	f.setFaultTolerant(true)
	f.awaitSecondary(true)
	w.awaitAgreement()
	return f
}

func (f *ftWorld) described() v1.VM {
	v, err := f.primary.api.VMs().Get(f.t.Context(), ledgerVM)
	require.NoError(f.t, err)
	return v
}

// requireWritesOn waits until the guest writes again, and checks its node.
func (f *ftWorld) requireWritesOn(m *machine) {
	time.Sleep(time.Second)
	goal := f.latest().Writes + 2
	f.await("the guest writes", func() bool { return f.latest().Writes >= goal })
	require.Equal(f.t, m.name, f.vm().Owner)
}

func (f *ftWorld) requireUnprotected(reason string) {
	got := f.described().FaultTolerance
	require.Equal(f.t, v1.FTUnprotected, got.State)
	require.Contains(f.t, got.Reason, reason)
}

func TestASoundPrimaryKeepsItsVM(t *testing.T) {
	scenario(t, ftLayouts[0], func(_ *testing.T, w *world) {
		f := w.pairBesideLeader(1)
		defer f.cutPair(f.secondary)()
		f.requireWritesOn(f.primary)
	})
}

func TestASecondaryWithAStaleCopyIsUnfit(t *testing.T) {
	scenario(t, ftLayouts[2], func(_ *testing.T, w *world) {
		f := w.pairBesideLeader(2)
		defer f.secondary.disks[2].hang()()
		time.Sleep(30 * time.Second)
		f.requireUnprotected("has no current copy outside " + f.primary.name)
		f.primary.up.Load().uplink.Pull(true) // so that the primary hesitates
		defer f.cutPair(f.secondary)()
		time.Sleep(5 * time.Second)
		f.primary.up.Load().uplink.Pull(false)
		f.requireWritesOn(f.primary)
	})
}

func TestAVolumesOnlyCopyOnThePrimaryIsNoProtection(t *testing.T) {
	scenario(t, ftLayouts[2], func(_ *testing.T, w *world) {
		w.pairBesideLeader(1).requireUnprotected("has no current copy outside")
	})
}

func TestTheSideWithAnUplinkGetsTheVM(t *testing.T) {
	for _, unplugsPrimary := range []bool{false, true} {
		scenario(t, ftLayouts[0], func(_ *testing.T, w *world) {
			f := w.pairBesideLeader(1)
			unplugged, sound := f.secondary, f.primary
			if unplugsPrimary {
				unplugged, sound = sound, unplugged
			}
			unplugged.up.Load().uplink.Pull(true)
			defer f.cutPair(f.secondary)()
			f.requireWritesOn(sound)
		})
	}
}

func TestAnUnfitSecondaryIsReplacedOrStillPromoted(t *testing.T) {
	unplugged := func(test func(*testing.T, *ftWorld)) {
		scenario(t, ftLayouts[0], func(t *testing.T, w *world) {
			f := w.pairBesideLeader(1)
			f.secondary.up.Load().uplink.Pull(true)
			time.Sleep(3 * time.Second)
			f.requireUnprotected(f.secondary.name + " has no link to the network lan")
			test(t, f)
		})
	}
	unplugged(func(t *testing.T, f *ftWorld) {
		third := f.leader()
		f.must(third, http.MethodPost, "/v1/cluster/resume", nil)
		f.await("the secondary is replaced", func() bool {
			v := f.vm()
			require.True(t, v.Protected())
			return len(v.Secondaries) == 1 && v.Secondaries[0].Node == third.name
		})
	})
	unplugged(func(t *testing.T, f *ftWorld) {
		secondary := f.vm().Secondaries[0]
		f.primary.cutPower()
		f.await("the leader promotes it", func() bool { return f.vm().Promoted == secondary.ID })
	})
}

func TestACPUCapAppliesToAProtectedVMAtOnce(t *testing.T) {
	scenario(t, ftLayouts[0], func(t *testing.T, w *world) {
		f := w.pairBesideLeader(1)
		secondaries := f.vm().Secondaries
		w.must(f.primary, http.MethodPatch, ledgerPath, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: "cpu-cap", Value: "50"}}})
		time.Sleep(5 * time.Second)
		require.EqualValues(t, 50, f.described().Definition.CPUCap)
		require.Equal(t, secondaries, f.vm().Secondaries)
	})
}

func TestASecondaryThatReachesTheArrayOnlyThroughThePrimaryIsUnfit(t *testing.T) {
	scenario(t, ftLayouts[1], func(_ *testing.T, w *world) {
		f := w.newFTWorld(w.machines[0])
		defer w.bothPaths(f.secondary)()
		time.Sleep(time.Minute)
		f.requireUnprotected(f.secondary.name + " does not reach the volume")
		f.primary.up.Load().uplink.Pull(true) // so that the primary hesitates
		defer f.cutPair(f.secondary)()
		time.Sleep(5 * time.Second)
		f.primary.up.Load().uplink.Pull(false)
		f.requireWritesOn(f.primary)
	})
}

// A node that restarts has no key for a pool with a passphrase. It must not count as protection before it has one.
func TestASecondaryThatStartedWithALockedPoolTakesOver(t *testing.T) {
	tier.Long(t)
	encrypted := ftLayouts[1]
	encrypted.unlock = catalog.Passphrase
	scenario(t, encrypted, func(t *testing.T, w *world) {
		f := w.newFTWorld(w.machines[0])
		primary, secondary := f.primary, f.secondary
		secondary.cutPower()
		f.await("the secondary is dropped", func() bool { return !f.vm().Protected() })
		secondary.start()
		f.awaitSecondary(true)
		require.False(t, secondary.reports(health.PoolLocked))
		primary.cutPower()
		time.Sleep(30 * time.Second)
		f.requireWritesOn(secondary)
	})
}
