package server_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/hv/ft"
	"ringo/node/admission"
)

// tolerantCluster runs the HA VM db on node a, with the rules that are given.
func tolerantCluster(t *testing.T, rules v1.Protect, names ...string) *powered {
	i, ctx := install(t), t.Context()
	nodes := i.NewRack().AddCluster(i, names...)
	p := &powered{t, nodes, nodes[0].As("ann")}
	_, err := p.Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1"}})
	require.NoError(t, err)
	require.NoError(t, nodes[0].Control.Volumes.Create("tank/db", mib, 0))
	require.NoError(t, nodes[0].Node.Editor.Define("db", []byte("{name: db, memory: 8M, kernel: talk, disks: [{volume: tank/db}]}"), ""))
	p.start()
	require.ErrorContains(t, p.tolerate(true), "it needs an HA VM")
	require.NoError(t, p.VMs().Protect(ctx, "db", client.Any, rules))
	return p
}

func (p *powered) tolerate(on bool) error {
	return p.VMs().SetFaultTolerance(p.t.Context(), "db", client.Any, on, "")
}

func (p *powered) problems() string {
	n, err := p.site().As("ann").Node().Get(p.t.Context())
	require.NoError(p.t, err)
	return strings.Join(n.Health.Problems, "\n")
}

// unprotectedSite has a fault-tolerant VM, and no node for its secondary.
func unprotectedSite(t *testing.T) *site {
	p := tolerantCluster(t, v1.Protect{}, "a")
	require.NoError(t, p.tolerate(true))
	time.Sleep(time.Second)
	return &site{p.site(), t}
}

func TestAFaultTolerantVMWithoutASecondarySaysWhy(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		p, ctx := tolerantCluster(t, v1.Protect{Nodes: "a", Strict: true}, "a", "b"), t.Context()
		require.ErrorContains(t, p.VMs().SetFaultTolerance(ctx, "db", client.Any, true, "moon"), "moon")
		require.NoError(t, p.tolerate(true))
		_, err := p.VMs().AwaitSecondary(ctx, "db")
		require.ErrorContains(t, err, "no other of its strict nodes")
		require.Empty(t, p.get().Pending)
		require.Contains(t, p.problems(), "the fault-tolerant VM db is not protected: no other of its strict nodes")
		require.Contains(t, (&site{p.site(), t}).metricsPage(), `ringo_vm_ft_protected{vm="db",secondary=""} 0`)
		require.ErrorContains(t, p.VMs().Unprotect(ctx, "db", client.Any), "is fault-tolerant")

		require.NoError(t, p.tolerate(false))
		require.Nil(t, p.get().FaultTolerance)
		require.NotContains(t, p.problems(), "fault-tolerant")
	})
}

func TestARevertKeepsFaultToleranceAndACloneLacksIt(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		p, ctx := tolerantCluster(t, v1.Protect{}, "a"), t.Context()
		_, err := p.VMs().Act(ctx, "db", client.Any, v1.ActionStop)
		require.NoError(t, err)
		for _, vcpus := range []string{"9", "1"} {
			p.set("vcpus", vcpus)
			p.done(p.Snapshots().Take(ctx, "db", v1.NewSnapshot{Name: "with" + vcpus}))
		}
		require.NoError(t, p.tolerate(true))
		require.Contains(t, p.fails(p.Snapshots().Revert(ctx, "db", "with9")), "up to 8 vcpus")
		p.done(p.Snapshots().Revert(ctx, "db", "with1"))
		require.True(t, p.get().Definition.FaultTolerant)
		p.done(p.VMs().Clone(ctx, "db", client.Any, "copy"))
		require.Equal(t, []any{1, false}, []any{p.named("copy").Definition.VCPUs, p.named("copy").Definition.FaultTolerant})
	})
}

func TestTheDefaultHotAddGivesWayToFaultTolerance(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		p, ctx := tolerantCluster(t, v1.Protect{}, "a", "b"), t.Context()
		p.set("memory-max", "32M")
		p.set("memory-hot-add", "manual")
		p.done(p.VMs().Reboot(ctx, "db", client.Any, v1.GuestShutdown{}))
		require.ErrorContains(t, p.tolerate(true), "db still runs with settings that rule it out (it cannot be combined with dynamic memory")

		p.done(p.VMs().ShutDown(ctx, "db", client.Any, v1.GuestShutdown{}))
		p.set("memory-max", "24M")
		require.ErrorContains(t, p.tolerate(true), "remove memory-min and memory-max", "that is not the default")
		p.set("memory-max", "32M")
		require.NoError(t, p.tolerate(true))
		p.start()
		secondary, err := p.VMs().AwaitSecondary(ctx, "db")
		require.NoError(t, err)
		require.NotEmpty(t, secondary)
	})
}

// denyHeap fills a node's memory until its heap cannot grow by so many bytes.
func denyHeap(n *servertest.Site, bytes uint64) (release func()) {
	memory := n.Node.Memory
	var frames, heap uint64
	for memory.ReserveFrames(mib) {
		frames += mib
	}
	for memory.Fits(0, bytes) == nil {
		memory.Account(admission.Pools).Force(mib)
		heap += mib
	}
	return func() {
		memory.ReleaseFrames(frames)
		memory.Account(admission.Pools).Give(heap)
	}
}

func TestAVMStaysUnprotectedWhileANodeLacksMemoryForItsCheckpoints(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		p := tolerantCluster(t, v1.Protect{}, "a", "b")
		release := denyHeap(p.site(), ft.BufferMemory(8*mib)/2)
		require.NoError(t, p.tolerate(true))
		time.Sleep(10 * time.Second)
		require.Equal(t, v1.StateRunning, p.get().State)
		require.Regexp(t, "the fault-tolerant VM db is not protected: .*no memory for .* MiB of checkpoints", p.problems())

		release()
		time.Sleep(time.Minute)
		require.Equal(t, v1.FTProtected, p.get().FaultTolerance.State)
	})
}
