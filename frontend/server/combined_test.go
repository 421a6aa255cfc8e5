package server_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/node/nodetest"
)

func TestAVMWithDeleteProtectionFollowsItsVolume(t *testing.T) {
	withAndWithoutHA(t, "kernel: talk, delete-protection: true", func(t *testing.T, p *powered) {
		ctx, at := t.Context(), p.site().As("ann")
		_, err := p.VMs().Act(ctx, "db", client.Any, v1.ActionStop)
		require.NoError(t, err)
		time.Sleep(5 * time.Second)
		_, err = at.Volumes().Rename(ctx, "tank/db", client.Any, "new")
		require.NoError(t, err)
		time.Sleep(time.Second)
		p.start()
		require.Equal(t, "tank/new", p.get().Definition.Disks[0].Volume)
		require.True(t, p.get().Definition.DeleteProtection)
		_, err = p.site().As("ann").Pools().Create(ctx, v1.NewClusterPool{Name: "vault", LUNs: []string{"west/1"}})
		require.NoError(t, err)
		p.done(p.VMs().MoveStorage(ctx, "db", client.Any, v1.StorageMove{Pool: "vault", DeleteSource: true}))
		require.Equal(t, "vault/new", p.get().Definition.Disks[0].Volume)
	})
}

func TestADrainWaitsForAReboot(t *testing.T) {
	withAndWithoutHA(t, "kernel: deaf", func(t *testing.T, p *powered) {
		ctx, at, before := t.Context(), p.site(), p.get()
		reboot, err := p.VMs().Reboot(ctx, "db", client.Any, v1.GuestShutdown{})
		require.NoError(t, err)
		time.Sleep(time.Second)
		drain, err := at.As("ann").Cluster().Drain(ctx, v1.Drain{})
		time.Sleep(10 * time.Second)
		p.site().FindVM("db").Terminal().Type([]byte("L"))
		p.done(drain, err)
		p.done(reboot, nil)
		time.Sleep(time.Minute)
		require.Equal(t, v1.StateRunning, p.get().State)
		require.NotEqual(t, before.Node, p.get().Node)
	})
}

func TestAHibernatedVMResumesAfterTheSwitchOfHA(t *testing.T) {
	withAndWithoutHA(t, "kernel: talk", func(t *testing.T, p *powered) {
		ctx, ha := t.Context(), p.get().Protected
		p.done(p.VMs().Hibernate(ctx, "db", client.Any))
		if ha {
			require.NoError(t, p.nodes[2].As("ann").VMs().Unprotect(ctx, "db", client.Any))
		} else {
			require.NoError(t, p.VMs().Protect(ctx, "db", client.Any, v1.Protect{Nodes: "c", Strict: true}))
		}
		time.Sleep(5 * time.Second)
		require.True(t, p.get().Hibernated)
		p.start()
		require.Empty(t, nodetest.Output(p.site().FindVM("db")), "it has not booted")
	})
}

func TestASavedStateInALocalPoolKeepsAVMFromHA(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		createOn(t, r.Nodes[0], "db")
		r.act(v1.ActionStart)
		completes(t, r.a)(r.a.VMs().Hibernate(ctx, "db", client.Any))
		require.ErrorContains(t, r.a.VMs().Protect(ctx, "db", client.Any, v1.Protect{}), "is hibernated")
		r.act(v1.ActionStart)
		require.NoError(t, r.a.VMs().Protect(ctx, "db", client.Any, v1.Protect{}))
	}, "east/1")
}

func TestACloneOfAHibernatedVMIsCrashConsistent(t *testing.T) {
	withAndWithoutHA(t, "kernel: talk", func(t *testing.T, p *powered) {
		ctx := t.Context()
		p.done(p.VMs().Hibernate(ctx, "db", client.Any))
		require.Contains(t, p.done(p.VMs().CloneWith(ctx, "db", client.Any, v1.Clone{Name: "copy"})), "crash-consistent")
		time.Sleep(5 * time.Second)
		p.start()
	})
}

func TestHibernationLeavesANamesakeAlone(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.defineOn("tank", "db")
		r.Nodes[1].DefineNamesake("db")
		completes(t, r.b)(r.b.Snapshots().Take(ctx, "db", v1.NewSnapshot{Name: "old"}))
		r.act(v1.ActionStart)
		completes(t, r.a)(r.a.VMs().Hibernate(ctx, "db", client.Any))
		time.Sleep(2 * time.Minute)
		v, err := r.b.VMs().Get(ctx, "db")
		require.NoError(t, err)
		require.False(t, v.Hibernated)
		completes(t, r.b)(r.b.Snapshots().Revert(ctx, "db", "old"))
		require.NoError(t, r.b.VMs().Delete(ctx, "db", client.Any))
		v, err = r.a.VMs().Get(ctx, "db")
		require.NoError(t, err)
		require.True(t, v.Hibernated)
	}, "east/1")
}

func TestAFailbackLeavesANamesakeAlone(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		createOn(t, r.Nodes[0], "db")
		r.Nodes[2].DefineNamesake("db")
		r.act(v1.ActionStart)
		require.Contains(t, completes(t, r.a)(r.a.Cluster().Drain(ctx, v1.Drain{})), "db: migrated to b")
		_, err := r.b.VMs().Act(ctx, "db", client.Any, v1.ActionStop)
		require.NoError(t, err)
		require.NoError(t, r.b.VMs().Delete(ctx, "db", client.Any))
		require.Equal(t, "db: is on no node any more", completes(t, r.a)(r.a.Cluster().Failback(ctx)))
	})
}

func TestNoNodeChangesTheDiskOfATemplate(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		r.defineOn("tank", "debian")
		require.NoError(t, r.convert("debian", true))
		time.Sleep(5 * time.Second)
		require.ErrorContains(t, r.Nodes[1].Control.Volumes.Resize("tank/debian", 4*mib, nil), "a disk of the template debian")
		require.ErrorContains(t, r.b.Volumes().Delete(t.Context(), "tank/debian", client.Any), "a disk of the template debian")
	}, "east/1")
}

func TestALinkedCloneMovesAndTheDiskOfItsTemplateStays(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.defineOn("tank", "debian")
		require.NoError(t, r.convert("debian", true))
		completes(t, r.a)(r.a.VMs().ProvisionFrom(ctx, "debian", v1.Provision{Name: "web", Linked: true}))
		completes(t, r.a)(r.a.VMs().Migrate(ctx, "web", client.Any, v1.Move{To: "b"}))
		_, err := finish(t, r.a)(r.a.VMs().MoveStorage(ctx, "debian", client.Any, v1.StorageMove{Pool: "main", DeleteSource: true}))
		require.ErrorContains(t, err, "it is a template")
		time.Sleep(2 * time.Minute)
		r.requireContent(r.b, "tank/web")
		completes(t, r.a)(r.a.VMs().MoveStorage(ctx, "web", client.Any, v1.StorageMove{Pool: "main", DeleteSource: true}))
		r.requireContent(r.b, "main/web")
	}, "east/1")
}
