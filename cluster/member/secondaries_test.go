package member_test

import (
	"context"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/cluster/core/state"
	"ringo/devices/tpm/tpmtest"
	"ringo/hv"
	"ringo/hv/ft"
	"ringo/node/diskmove"
	"ringo/node/migration"
	"ringo/node/nodetest"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/testkit/tier"
)

// pair is a cluster whose VM web is fault-tolerant, and runs on a.
type pair struct {
	*array
	all  map[string]*machine
	mute atomic.Bool // the connections for checkpoints lose all data
}

// beside is the node that has neither the VM nor a secondary on the given one.
var beside = map[string]string{"b": "c", "c": "b"}

type mutable struct {
	net.Conn
	mute *atomic.Bool
}

func (c mutable) Write(p []byte) (int, error) {
	if c.mute.Load() {
		_ = c.SetDeadline(time.Now().Add(time.Second))
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func onPair(t *testing.T, test func(*testing.T, *pair)) { onPairWith(t, onVolume, test) }

func onPairWith(t *testing.T, definition string, test func(*testing.T, *pair)) {
	onPool(t, func(t *testing.T, x *array) {
		p := &pair{array: x, all: map[string]*machine{"a": x.a, "b": x.b, "c": x.c}}
		for _, m := range p.all {
			m.SetDialer(p.dialer)
		}
		x.a.protect("web", definition+"fault-tolerant: true\n")
		p.secondary()
		time.Sleep(time.Second)
		test(t, p)
	})
}

func (p *pair) dialer(to string) migration.Dialer {
	return func(context.Context) (io.ReadWriteCloser, error) {
		here, there := net.Pipe()
		go func() {
			defer there.Close()
			_ = p.all[to].Node.Migrations.Receive(mutable{there, &p.mute})
		}()
		return mutable{here, &p.mute}, nil
	}
}

func (p *pair) record() *state.VM { return p.c.Member.VM("web") }

// secondary waits until the VM has just one, which is protected.
func (p *pair) secondary() state.Secondary {
	for end := time.Now().Add(30 * time.Second); ; {
		time.Sleep(100 * time.Millisecond)
		v := p.record()
		if len(v.Secondaries) == 1 && v.Protected() {
			return v.Secondaries[0]
		}
		require.True(p.t, time.Now().Before(end), "%+v %+v", v.Secondaries, v.Dropped)
	}
}

// continues checks that the VM runs on one node, was not restarted, and can write.
func (p *pair) continues(node string) {
	m := p.all[node]
	require.Same(p.t, m, p.owner("web"))
	require.EqualValues(p.t, 1, m.vm("web").Status().Starts)
	if m != p.a {
		require.Empty(p.t, text(m, "web"), "it has booted")
	}
	require.NoError(p.t, block.WriteAt(m.vm("web").Machine().(*hv.VM).GuestDisk(0), make([]byte, 4096), mib))
}

func TestSecondaryTakesOverAndIsProtectedAgain(t *testing.T) {
	onPair(t, func(t *testing.T, p *pair) {
		first := p.secondary()
		next := p.all[first.Node]
		require.Len(t, next.Node.VMs.List(), 1, "a standby is not listed")
		require.Equal(t, p.all[beside[first.Node]].Node.HA.Allocatable(), next.Node.HA.Allocatable(), "and counts like an HA VM")
		require.NotZero(t, p.a.vm("web").Checkpoints()["b"].Checkpoints)
		p.a.flushed("web", 0, 'a')
		p.a.cut()
		time.Sleep(failoverTime) // a was the leader
		p.continues(first.Node)
		require.Equal(t, "aaaa", next.read("web", 0))
		require.NotEqual(t, first.Node, p.secondary().Node)
	})
}

func TestFalseSuspicionLeavesOneInstance(t *testing.T) {
	onPair(t, func(t *testing.T, p *pair) {
		first := p.secondary()
		p.mute.Store(true)
		time.Sleep(time.Second)
		require.False(t, p.record().Protected())
		p.continues(p.record().Owner)
		p.mute.Store(false)
		require.NotEqual(t, first.ID, p.secondary().ID)
	})
}

func TestPrimaryHoldsOutputUntilTheLogDropsItsSecondary(t *testing.T) {
	onPair(t, func(t *testing.T, p *pair) {
		p.a.flushed("web", 0, 'a')
		standby := p.secondary().Node
		p.all[beside[standby]].cut()
		p.all[standby].cut()
		written := make(chan error, 1)
		go func() { written <- block.WriteAt(p.a.vm("web").Machine().(*hv.VM).GuestDisk(0), make([]byte, 4096), 0) }()
		time.Sleep(20 * time.Second)
		require.Empty(t, written)
		p.c.boot()
		time.Sleep(20 * time.Second)
		require.Len(t, written, 1)
		p.continues("a")
	})
}

func TestMigrationIsASwitchover(t *testing.T) {
	onPair(t, func(t *testing.T, p *pair) {
		kept := p.secondary()
		third := beside[kept.Node]
		require.NoError(t, p.a.Migrate(t.Context(), "web", third, p.dialer(third), migration.Options{}))
		time.Sleep(5 * time.Second)
		p.continues(third)
		require.Equal(t, kept, p.secondary(), "it was never without a secondary")

		require.NoError(t, p.all[third].Migrate(t.Context(), "web", kept.Node, nil, migration.Options{}))
		time.Sleep(time.Second)
		p.continues(kept.Node)
		p.secondary()
	})
}

func TestSecondaryIsReplacedOnlyIfItWouldMissAChange(t *testing.T) {
	tier.Long(t)
	onPairWith(t, onVolumeWithTPM+"cdroms: [{}]\n", func(t *testing.T, p *pair) {
		v := p.a.vm("web")
		replaced := func(change func()) bool {
			last := p.secondary()
			change()
			time.Sleep(2 * time.Second)
			require.Same(t, p.a, p.owner("web"))
			return p.secondary().ID != last.ID
		}
		require.False(t, replaced(func() {
			require.NoError(t, nodetest.Take(t, p.a.Node, "web", "s", false))
		}))
		edit := func(old, now string) func() {
			return func() {
				x := p.a.Member.VM("web")
				x.Definition = strings.Replace(x.Definition, old, now, 1)
				require.NoError(t, p.a.Define(t.Context(), *x))
				time.Sleep(time.Second)
				require.Nil(t, v.Next())
			}
		}
		for _, name := range []string{"data", "iso"} {
			require.NoError(t, p.a.pool().Create(name, mib))
		}
		require.True(t, replaced(func() { require.NoError(t, nodetest.Revert(t, p.a.Node, "web", "s")) }))
		require.False(t, replaced(edit("shared/web", "shared/web, iops: 1000")))
		require.True(t, replaced(edit("1000}", "1000}, {volume: shared/data}")))
		require.True(t, replaced(func() { require.NoError(t, p.a.Node.Editor.ChangeMedium("web", 0, bundle.CDROM{Volume: "shared/iso"})) }))
		require.True(t, replaced(func() {
			move, err := p.a.Node.DiskMoves.Plan("web", 1, diskmove.Options{Volume: "shared/moved"})
			require.NoError(t, err)
			require.NoError(t, move.Run(t.Context(), func(_, _ uint64) {}))
		}))
		require.ErrorContains(t, p.a.Node.Hibernation.CheckHibernate(v), "fault-tolerant")
		require.True(t, replaced(func() { require.NoError(t, p.c.pool().ResizeKeeping("web", 9*mib)) }))
		require.True(t, replaced(func() {
			_, unpin, err := p.a.Node.VMs.Pin("web")
			require.NoError(t, err)
			defer unpin()
			require.NoError(t, v.Stop())
			require.NoError(t, v.Start())
			require.False(t, p.a.Member.VM("web").Protected(), "the last run must not come back")
		}))
		require.NoError(t, p.a.Unprotect(t.Context(), *p.a.Member.VM("web")))
		require.True(t, running(p.a, "web"))
		require.Empty(t, v.Checkpoints())
	})
}

func TestPausedVMStaysPausedAndStoppedOneFreesItsSecondary(t *testing.T) {
	onPair(t, func(t *testing.T, p *pair) {
		next := p.all[p.secondary().Node]
		require.NoError(t, p.a.vm("web").Pause(t.Context()))
		time.Sleep(time.Second)
		p.a.cut()
		time.Sleep(failoverTime)
		require.Equal(t, hv.StatePaused, next.vm("web").Status().State)
		standby := p.all[p.secondary().Node].Node.HA
		require.Len(t, standby.Standbys(), 1)
		require.NoError(t, next.SetPower(t.Context(), "web", false))
		time.Sleep(time.Second)
		require.Empty(t, standby.Standbys())
	})
}

func TestTPMFollowsASwitchoverAndATakeover(t *testing.T) {
	tier.Long(t)
	onPairWith(t, onVolumeWithTPM, func(t *testing.T, p *pair) {
		time.Sleep(time.Minute) // its NVRAM moves to a volume
		kept := p.secondary()
		third := beside[kept.Node]
		p.a.flushed("web", 0, 'a')
		require.NoError(t, nodetest.Take(t, p.a.Node, "web", "disks", true))
		p.a.flushed("web", 0, 'b')
		p.askTPM(tpmtest.Write, "first")
		require.NoError(t, p.a.Migrate(t.Context(), "web", third, p.dialer(third), migration.Options{}))
		time.Sleep(time.Second)
		require.Equal(t, "first", p.askTPM(tpmtest.Read, ""))
		p.askTPM(tpmtest.Write, "second")
		p.all[third].cut()
		time.Sleep(time.Second)
		p.continues(kept.Node)
		require.Equal(t, "bbbb", p.all[kept.Node].read("web", 0))
		require.Equal(t, "second", p.askTPM(tpmtest.Read, ""))
		p.askTPM(tpmtest.Write, "third")
		p.setPower(false)
		p.setPower(true)
		require.Equal(t, "third", p.askTPM(tpmtest.Read, ""))
	})
}

func TestFailedSwitchoverResumesTheVM(t *testing.T) {
	onPair(t, func(t *testing.T, p *pair) {
		// A volume that the VM holds and has not open keeps the others from being handed over.
		require.NoError(t, p.a.pool().Create("left", mib))
		left, err := p.a.pool().OpenForVM("left", catalog.Holder{Kind: catalog.HAVM, Name: p.record().Key()}, clusterpool.Definition{})
		require.NoError(t, err)
		defer left.Close()
		third := beside[p.secondary().Node]
		require.ErrorContains(t, p.a.Migrate(t.Context(), "web", third, p.dialer(third), migration.Options{}), "is not released yet")
		p.secondary()
		p.continues("a")
		require.NoError(t, p.a.vm("web").Busy())
	})
}

func TestSecondaryTakesOverWhenQuorumReturns(t *testing.T) {
	tier.Long(t)
	for _, returns := range []string{"primary", "third"} {
		t.Run(returns, func(t *testing.T) {
			onPair(t, func(t *testing.T, p *pair) {
				standby := p.secondary().Node
				down := map[string]*machine{"primary": p.a, "third": p.all[beside[standby]]}
				p.a.flushed("web", 0, 'a')
				down["third"].cut()
				down["primary"].cut()
				time.Sleep(20 * time.Second)
				down[returns].boot()
				time.Sleep(20 * time.Second)
				p.continues(standby)
				require.Equal(t, "aaaa", p.all[standby].read("web", 0))
			})
		})
	}
}

func TestBothSidesReserveTheirCheckpointsWhileTheVMIsProtected(t *testing.T) {
	onPair(t, func(t *testing.T, p *pair) {
		v := p.a.vm("web")
		need := ft.BufferMemory(v.Definition().TotalMemory())
		standby := p.all[p.secondary().Node].Node.VMs.HA().Standbys()[0]
		onPrimary, onSecondary := v.HostMemory().Used(), standby.HostMemory().Used()
		x := p.a.Member.VM("web")
		x.Definition = strings.Replace(x.Definition, "fault-tolerant: true", "fault-tolerant: false", 1)
		require.NoError(t, p.a.Define(t.Context(), *x))
		time.Sleep(5 * time.Second)
		require.Empty(t, p.record().Secondaries)
		unprotected := v.HostMemory().Used()
		require.GreaterOrEqual(t, onPrimary, unprotected+need)
		require.GreaterOrEqual(t, onSecondary, unprotected+need)
		require.Less(t, standby.HostMemory().Used(), need)
	})
}
