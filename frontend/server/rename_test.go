package server_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/internal/release"
	"ringo/node/nodetest"
	"ringo/storage/block"
)

// requireGoesOn checks that a VM runs without having booted again, and that it can write to its disk.
func (p *powered) requireGoesOn(name string) {
	p.t.Helper()
	v := p.named(name)
	require.Equal(p.t, v1.StateRunning, v.State)
	require.Empty(p.t, v.Pending)
	guest := p.nodes[v.Node[0]-'a'].FindVM(name)
	before := nodetest.Output(guest)
	guest.Terminal().Type([]byte("W"))
	time.Sleep(time.Second)
	require.Equal(p.t, before+"w", nodetest.Output(guest))
	require.NoError(p.t, block.WriteAt(guest.Backends().Disk(0), make([]byte, 4096), 0))
}

// renameAndMove renames the running VM db, gives its name to a new VM, and then migrates it and reverts it.
func (p *powered) renameAndMove() {
	t, ctx := p.t, p.t.Context()
	before := p.get()
	require.NotEmpty(t, before.ID)
	p.done(p.VMs().Rename(ctx, "db", client.Any, "orders"))
	after := p.named("orders")
	require.Equal(t, before.ID, after.ID)
	require.Equal(t, before.Starts, after.Starts)
	require.Equal(t, []string{"db"}, after.FormerNames)
	p.requireGoesOn("orders")

	namesake, err := p.VMs().Define(ctx, v1.NewDefinition{Text: "{name: db, memory: 8M, kernel: talk}"})
	require.NoError(t, err)
	if before.Protected {
		require.NoError(t, p.VMs().Protect(ctx, namesake.Name, client.Any, v1.Protect{}))
	}
	p.start()
	snapshots, err := p.Snapshots().List(ctx, "db")
	require.NoError(t, err)
	require.Empty(t, snapshots)

	to := string('a' + (after.Node[0]-'a'+1)%3)
	p.done(p.VMs().Migrate(ctx, "id:"+before.ID, client.Any, v1.Move{To: to}))
	time.Sleep(time.Second)
	require.Equal(t, to, p.named("orders").Node)
	require.Equal(t, before.ID, p.named("orders").ID)
	require.NotContains(t, nodetest.Output(p.nodes[to[0]-'a'].FindVM("orders")), "ready", "it has not booted")
	p.requireGoesOn("orders")

	p.done(p.Snapshots().Revert(ctx, "orders", "early"))
	time.Sleep(time.Second)
	p.requireGoesOn("orders")
	volume, err := p.Volumes().Get(ctx, "tank/db")
	require.NoError(t, err)
	require.Equal(t, []string{"orders"}, volume.UsedBy.List())
}

func TestARunningVMIsRenamedAtOnce(t *testing.T) {
	withAndWithoutHA(t, "kernel: talk", func(t *testing.T, p *powered) {
		p.done(p.Snapshots().Take(t.Context(), "db", v1.NewSnapshot{Name: "early"}))
		p.renameAndMove()
	})
}

func TestAVMGetsItsIDWhileItRuns(t *testing.T) {
	withAndWithoutHAAt(t, release.Level04, "kernel: talk", func(t *testing.T, p *powered) {
		p.done(p.Snapshots().Take(t.Context(), "db", v1.NewSnapshot{Name: "early"}))
		require.Empty(t, p.get().ID)
		for _, n := range p.nodes {
			n.Node.Prove(func() bool { return true })
		}
		time.Sleep(5 * time.Second)
		require.NoError(t, p.nodes[0].Member().Finalize(t.Context()))
		time.Sleep(5 * time.Second)
		p.renameAndMove()
	})
}

func TestTheIDStaysWhenHAIsTurnedOnOrOff(t *testing.T) {
	withAndWithoutHA(t, "kernel: talk", func(t *testing.T, p *powered) {
		ctx, id := t.Context(), p.get().ID
		p.done(p.VMs().Rename(ctx, "db", client.Any, "orders"))
		for range 2 {
			if p.named("orders").Protected {
				require.NoError(t, p.VMs().Unprotect(ctx, "orders", client.Any))
			} else {
				require.NoError(t, p.VMs().Protect(ctx, "orders", client.Any, v1.Protect{}))
			}
			time.Sleep(time.Second)
			require.Equal(t, id, p.named("orders").ID)
			require.Equal(t, []string{"db"}, p.named("orders").FormerNames)
			p.requireGoesOn("orders")
		}
	})
}

func TestAVersionAndAnIDTellANamesakeApart(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		vms, ctx := install(t).Add("a").As("ann").VMs(), t.Context()
		create := func() v1.VMDetails {
			_, err := vms.Define(ctx, v1.NewDefinition{Text: "{name: db, memory: 8M, kernel: talk, uuid: 12345678-1234-4234-8234-123456789012}"})
			require.NoError(t, err)
			v, err := vms.Details(ctx, "db")
			require.NoError(t, err)
			return v
		}
		first := create()
		require.NoError(t, vms.Delete(ctx, "id:"+first.ID, first.Version))
		create()
		require.Equal(t, errcode.Stale, v1.CodeOf(vms.Delete(ctx, "db", first.Version)))
		require.Equal(t, errcode.NoVM, v1.CodeOf(vms.Delete(ctx, "id:"+first.ID, client.Any)))
	})
}
