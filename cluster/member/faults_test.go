package member_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent"
	"ringo/cluster/agent/shared/sharedtest"
	"ringo/cluster/core/state"
	"ringo/hv/migrate"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/migration"
	"ringo/storage/block"
	"ringo/storage/faulty"
)

func cutAll(all ...*machine) {
	for _, m := range all {
		m.cut()
	}
}

// restrict lets a VM run on these nodes only.
func restrict(t *testing.T, m *machine, vm string, nodes ...string) {
	v := *m.Member.VM(vm)
	v.Nodes = nodes
	require.NoError(t, m.Define(t.Context(), v))
}

// TestSourceDiesDuringCopy: the cluster gives the VM to the node that has a part of it. That
// node starts it anew, and keeps it when the migration's connection times out.
func TestSourceDiesDuringCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, from := trio(t)
		defer cutAll(all...)
		to := other(all, from)
		restrict(t, from, "web", from.name, to.name)
		here, there := net.Pipe()
		go func() { _ = to.Node.Migrations.Receive(there) }()
		var o migration.Options
		o.BeforeFreeze = func(migrate.Target) error {
			from.cut()
			time.Sleep(failoverTime)
			require.Same(t, to, owner(t, "web", all...), "the failover does not wait for the connection")
			_ = there.Close()
			return errors.New("no power")
		}
		require.Error(t, from.Migrate(t.Context(), "web", to.name, func(context.Context) (io.ReadWriteCloser, error) { return here, nil }, o))
		time.Sleep(time.Minute)
		require.Same(t, to, owner(t, "web", all...))
		require.Equal(t, "ready\r\n", text(to, "web"))
	})
}

// answerLost is a migration's connection that breaks when the source has sent "hold".
type answerLost struct {
	io.ReadWriteCloser
	onHold func()
}

func (a *answerLost) Write(p []byte) (int, error) {
	n, err := a.ReadWriteCloser.Write(p)
	if p[0] == 'c' {
		_ = a.Close()
		a.onHold()
	}
	return n, err
}

func lineWithoutAnswer(to *machine, onHold func()) migration.Dialer {
	return func(ctx context.Context) (io.ReadWriteCloser, error) {
		line, err := lineTo(to, -1)(ctx)
		return &answerLost{ReadWriteCloser: line, onHold: onHold}, err
	}
}

// TestSourceDiesFrozen: the target has all of the VM, and the source has not run it since.
func TestSourceDiesFrozen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, from := trio(t)
		defer cutAll(all...)
		to := other(all, from)
		restrict(t, from, "web", from.name, to.name)
		require.Error(t, from.Migrate(t.Context(), "web", to.name, lineWithoutAnswer(to, from.cut), migration.Options{}))
		time.Sleep(time.Minute)
		require.Same(t, to, owner(t, "web", all...))
		require.Empty(t, text(to, "web"), "it goes on with its memory")
	})
}

// addUnsteady adds a node whose pool, and so its log, is on a disk that can hang or fail.
func (r *rack) addUnsteady(name string) (*machine, *faulty.Injector) {
	d := &faulty.Injector{}
	r.customize = func(h *node.Host) { d.Disk, h.Disks[1].Disk = h.Disks[1].Disk, d }
	defer func() { r.customize = nil }()
	return r.add(name), d
}

func gather(t *testing.T, first *machine, others ...*machine) {
	require.NoError(t, first.Create("office"))
	time.Sleep(5 * time.Second)
	for _, m := range others {
		m.join(t, first)
		time.Sleep(2 * time.Second)
	}
}

// TestAbandonedMigrationIsNotResumed: the source has run on after the migration failed. The
// target, whose log hung, learns of that together with the failover to itself.
func TestAbandonedMigrationIsNotResumed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b, c := r.add("a"), r.add("b"), r.add("c")
		d, disk := r.addUnsteady("d")
		defer cutAll(a, b, c, d)
		gather(t, a, b, c, d)
		b.protect("web", "memory: 8M\nkernel: talk\n")
		restrict(t, a, "web", "b", "d")
		time.Sleep(time.Second)

		require.Error(t, b.Migrate(t.Context(), "web", "d", lineWithoutAnswer(d, func() { disk.Hold(faulty.All) }), migration.Options{}))
		time.Sleep(time.Second)
		require.Same(t, b, owner(t, "web", a, b, c, d))
		b.cut()
		time.Sleep(4 * time.Second)
		disk.Release()
		time.Sleep(time.Minute)
		require.Same(t, d, owner(t, "web", a, b, c, d))
		require.Equal(t, "ready\r\n", text(d, "web"), "it starts anew")
	})
}

// TestLogDiskFailsForAWhile: the node says so, takes part again by itself, and has lost nothing.
func TestLogDiskFailsForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b := r.add("a"), r.add("b")
		c, disk := r.addUnsteady("c")
		defer cutAll(a, b, c)
		gather(t, a, b, c)
		disk.Fail(block.ErrMedium)
		require.NoError(t, a.Define(t.Context(), state.VM{Name: "web", Definition: web, On: true}))
		time.Sleep(5 * time.Minute)
		require.Contains(t, c.Problems()[0].Text, "the cluster's log cannot be written")
		require.Contains(t, c.Problems()[1].Text, "this node has no lease")
		disk.Fail(nil)
		time.Sleep(time.Minute)
		require.Empty(t, c.Problems())

		cutAll(a, c)
		c.boot()
		require.NotNil(t, c.Member.VM("web"), "by its own log")
		time.Sleep(time.Minute)
		require.NotNil(t, owner(t, "web", a, b, c), "its vote counts")
	})
}

// TestOwnCopyOfAProtectedVM does not start, from the first moment after a restart on, whatever the cluster calls it.
func TestOwnCopyOfAProtectedVM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b, c := r.add("a"), r.add("b"), r.add("c")
		gather(t, a, b, c)
		restored := state.VM{Name: "other", Definition: "name: other\nmemory: 8M\nkernel: talk\n", Identity: c.vm("own-c").Identity()}
		require.NoError(t, a.Define(t.Context(), restored))
		time.Sleep(time.Second)
		cutAll(a, b, c)
		c.boot()
		defer c.cut()
		require.ErrorContains(t, c.vm("own-c").Start(), "the cluster has it as the protected VM other")
	})
}

func TestANamesakeOfAProtectedVMStarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b, c := r.add("a"), r.add("b"), r.add("c")
		defer cutAll(a, b, c)
		gather(t, a, b, c)
		a.protect("own-c", "memory: 8M\nkernel: talk\n")
		require.NoError(t, c.vm("own-c").Start())
	})
}

// TestQuorumDiskIsErased: the pair notices it, and is safe again before the next node is lost.
func TestQuorumDiskIsErased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		r.tie = sharedtest.New()
		a, b := r.add("a"), r.add("b")
		defer cutAll(a, b)
		gather(t, a, b)
		require.NoError(t, a.Define(t.Context(), state.VM{Name: "web", Definition: web, On: true}))
		require.NoError(t, a.SetQuorumDisk(t.Context(), "array/2"))
		time.Sleep(time.Minute)
		require.ErrorContains(t, a.SetQuorumDisk(t.Context(), "array/3"), "the quorum disk is array/2")
		require.NoError(t, a.SetQuorumDisk(t.Context(), "array/2"))

		for _, pair := range [][2]*machine{{a, b}, {b, a}, {a, b}} { // from the second on, a node has gone on alone before
			lost, stays := pair[0], pair[1]
			r.tie.Fill([]byte("somebody's data"))
			time.Sleep(time.Minute)
			for _, m := range pair {
				require.Len(t, m.Problems(), 1)
				require.Contains(t, m.Problems()[0].Text, "the quorum disk array/2 is not armed")
			}
			r.tie.Fill(nil)
			time.Sleep(time.Minute)
			require.Empty(t, append(a.Problems(), b.Problems()...))
			lost.cut()
			time.Sleep(20 * time.Second)
			require.Same(t, stays, owner(t, "web", a, b))
			lost.boot()
			time.Sleep(time.Minute)
		}
	})
}

// TestOneOfAPairLeaves, be it the leader or not: the other keeps its quorum.
func TestOneOfAPairLeaves(t *testing.T) {
	for _, leader := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			r := newRack(t)
			r.tie = sharedtest.New()
			leaves, stays := r.add("a"), r.add("b")
			defer cutAll(leaves, stays)
			gather(t, leaves, stays)
			require.NoError(t, stays.SetQuorumDisk(t.Context(), "array/2"))
			time.Sleep(time.Minute)
			require.NoError(t, stays.View(func(v agent.View) {
				if (v.Leader == leaves.name) != leader {
					leaves, stays = stays, leaves
				}
			}))
			require.NoError(t, leaves.Leave(t.Context(), false))
			stays.protect("web", "memory: 8M\nkernel: talk\n")
		})
	}
}

// TestMigrateWithoutLease: a VM that waits for its node's lease is not paused on the target.
func TestMigrateWithoutLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, from := trio(t)
		defer cutAll(all...)
		to := other(all, from)
		var o migration.Options
		o.BeforeFreeze = func(migrate.Target) error {
			for range 2 { // the cluster's next renewal can fall into one of these rounds
				from.Node.HA.Lease(from.vm("web"), time.Now())
				from.vm("web").Terminal().Type([]byte("x")) // a halted vCPU looks at its deadline when it wakes
				time.Sleep(time.Millisecond)
				if !running(from, "web") {
					return nil
				}
			}
			t.Error("the VM runs without a lease")
			return nil
		}
		require.NoError(t, from.Migrate(t.Context(), "web", to.name, lineTo(to, -1), o))
		time.Sleep(time.Second)
		require.Same(t, to, owner(t, "web", all...))
	})
}

// TestLogDiskOfAnOwnerFails: a node that cannot follow the log cannot use a lease, so its VM
// fails over, whether the node leads or not.
func TestLogDiskOfAnOwnerFails(t *testing.T) {
	for _, pair := range []bool{false, true} {
		for _, leads := range []bool{false, true} {
			t.Run(fmt.Sprintf("pair %v, leads %v", pair, leads), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { failOwnersLog(t, pair, leads) })
			})
		}
	}
}

func failOwnersLog(t *testing.T, pair, leads bool) {
	r := newRack(t)
	r.tie = sharedtest.New()
	names := []string{"a", "b", "c"}
	if pair {
		names = names[:2]
	}
	var all []*machine
	disks := map[*machine]*faulty.Injector{}
	for _, name := range names {
		m, disk := r.addUnsteady(name)
		all, disks[m] = append(all, m), disk
	}
	defer cutAll(all...)
	gather(t, all[0], all[1:]...)
	if pair {
		require.NoError(t, all[0].SetQuorumDisk(t.Context(), "array/2"))
	}
	time.Sleep(10 * time.Second)
	var sick *machine
	require.NoError(t, all[0].View(func(v agent.View) {
		sick = all[slices.IndexFunc(all, func(m *machine) bool { return (m.name == v.Leader) == leads })]
	}))
	sick.protect("web", "memory: 8M\nkernel: talk\n")
	time.Sleep(time.Second)

	disks[sick].Fail(block.ErrMedium)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	_ = other(all, sick).Define(ctx, state.VM{Name: "db", Definition: "name: db\nmemory: 8M\nkernel: talk\n"}) // any entry
	time.Sleep(5 * time.Second)
	sick.vm("web").Terminal().Type([]byte("x")) // a halted vCPU looks at its deadline when it wakes
	time.Sleep(15 * time.Second)
	next := owner(t, "web", all...)
	require.NotNil(t, next)
	require.NotSame(t, sick, next)

	disks[sick].Fail(nil)
	time.Sleep(time.Minute)
	require.Empty(t, sick.Problems())
	require.Same(t, next, owner(t, "web", all...))
}

// TestTurnedOffBeforeItLands: a target without a lease does not run the VM that it was given,
// and keeps nothing of it when the cluster decides something else.
func TestTurnedOffBeforeItLands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b, c := r.add("a"), r.add("b"), r.add("c")
		defer cutAll(a, b, c)
		gather(t, a, b, c)
		a.protect("web", "memory: 8M\nkernel: talk\n")
		c.cut()
		c.boot() // it gets no lease while the last one may still count
		require.NoError(t, a.Migrate(t.Context(), "web", "c", lineTo(c, -1), migration.Options{}))
		time.Sleep(time.Second)
		require.False(t, running(c, "web"))
		require.NoError(t, a.SetPower(t.Context(), "web", false))
		time.Sleep(time.Minute)
		_, err := c.Node.VMs.Find("web")
		require.ErrorIs(t, err, errdefs.ErrNoVM)
	})
}

func TestAClusterOutlivesItsFirstNodeOnceTheThirdHasJoined(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b, c := r.add("a"), r.add("b"), r.add("c")
		defer cutAll(b, c)
		gather(t, a, b)
		c.join(t, a)
		a.cut()

		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		time.Sleep(10 * time.Second)
		require.NoError(t, b.Define(ctx, state.VM{Name: "web", Definition: sized("web", 8)}))
	})
}
