package server_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// withNVMe gives each machine the empty disks nvme0n1 to nvme2n1, and returns the disks of all machines.
func withNVMe(i *servertest.Installation) *[]*faulty.Injector {
	var all []*faulty.Injector
	i.Customize = func(h *node.Host) {
		for _, name := range []string{"nvme0n1", "nvme1n1", "nvme2n1"} {
			d := &faulty.Injector{Disk: ram.NewBytes(make([]byte, 32<<20), false)}
			all, h.Disks = append(all, d), append(h.Disks, hostdisk.Disk{Name: name, Driver: "nvme", Disk: d})
		}
	}
	return &all
}

func createTank(t *testing.T, c *client.Client) v1.PoolDetails {
	t.Helper()
	p, err := c.Pools().Create(t.Context(), v1.NewClusterPool{Name: "tank", LUNs: []string{"nvme0n1", "nvme1n1"}})
	require.NoError(t, err)
	return p
}

func hasProblem(t *testing.T, c *client.Client, kind, object string) bool {
	return slices.ContainsFunc(fetch[v1.Health](t, c, "/v1/health").Details, func(p v1.HealthProblem) bool { return p.Kind == kind && p.Object == object && !p.Cluster })
}

func TestLocalPoolOfANodeWithoutACluster(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		disks := withNVMe(i)
		s := i.AddMember("a")
		c := s.As("ann")
		for want, n := range map[string]v1.NewClusterPool{
			"needs a disk of its own": {Name: "tank", LUNs: []string{"nvme0n1"}, Copies: 2},
			"have nvme0n1 only once":  {Name: "tank", LUNs: []string{"nvme0n1", "nvme0n1"}},
			"pool main has sda":       {Name: "tank", LUNs: []string{"nvme0n1", "sda"}, Erase: true},
			"has a pool main already": {Name: "main", LUNs: []string{"nvme0n1"}},
		} {
			_, err := c.Pools().Create(ctx, n)
			require.ErrorContains(t, err, want)
		}
		require.Zero(t, (*disks)[0].Count(block.Write), "a refusal writes nothing")

		p := createTank(t, c)
		require.Equal(t, []any{false, 2, "nvme0n1,nvme1n1"}, []any{p.Cluster, p.Copies, p.Device})
		require.NoError(t, c.Volumes().Create(ctx, "tank/web", 1<<20))
		nodetest.Mark(t, s.Node, "tank/web", 7)
		require.Error(t, s.Node.WipeDisk("nvme1n1"))

		(*disks)[0].Fail(block.ErrGone)
		s.Fail()
		s.Boot(nil)
		c = s.As("ann")
		require.EqualValues(t, 7, nodetest.Mark(t, s.Node, "tank/web", 0))
		require.True(t, hasProblem(t, c, "pool-unreachable", "disk missing1"))
		require.True(t, hasProblem(t, c, "mirror-degraded", "pool tank"))

		_, err := c.Pools().Replace(ctx, "tank", v1.ReplaceLUN{LUN: "missing1", New: "nvme2n1"})
		require.NoError(t, err)
		time.Sleep(time.Minute)
		require.False(t, hasProblem(t, c, "mirror-degraded", "pool tank"))

		swap, err := s.Node.OpenSwap(ctx, bundle.Swap{Volume: "tank/swap", Size: 4 << 20})
		require.NoError(t, err)
		v, err := c.Volumes().Get(ctx, "tank/swap")
		require.NoError(t, err)
		require.True(t, v.Swap)
		require.NoError(t, swap.Close())
		require.NoError(t, c.Volumes().Delete(ctx, "tank/swap", client.Any))

		refused(t, http.StatusConflict, c.Pools().Delete(ctx, "tank"))
		require.NoError(t, c.Volumes().Delete(ctx, "tank/web", client.Any))
		require.NoError(t, c.Pools().Delete(ctx, "tank"))
		require.NotContains(t, string(s.Node.Config.Bundle().Config()), "tank")
		require.NoError(t, s.Node.WipeDisk("nvme1n1"))
	})
}

func TestLocalPoolIsAdoptedAndGetsASecondCopy(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		withNVMe(i)
		s := i.Add("a") // without node.state, it is like a reinstalled node after each boot
		c := s.As("ann")
		_, err := c.Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: []string{"nvme0n1"}})
		require.NoError(t, err)
		require.NoError(t, c.Volumes().Create(ctx, "tank/web", 1<<20))
		nodetest.Mark(t, s.Node, "tank/web", 7)
		require.NoError(t, c.Pools().Add(ctx, "tank", v1.AddLUN{LUN: "nvme1n1", Copies: 2}))
		time.Sleep(time.Minute)

		s.Fail()
		s.Boot(nil)
		c = s.As("ann")
		require.Nil(t, s.Node.Pools.Local("tank"), "a header alone opens no pool")
		_, err = c.Pools().Create(ctx, v1.NewClusterPool{Name: "new", LUNs: []string{"nvme2n1", "nvme1n1"}})
		require.ErrorContains(t, err, "ringoctl pool adopt")
		_, err = finish(t, c)(c.Pools().Adopt(ctx, "old", v1.Adopt{LUNs: []string{"nvme1n1"}}))
		require.ErrorContains(t, err, "it also has nvme0n1")
		require.Equal(t, "old: adopted, with 1 volume", completes(t, c)(c.Pools().Adopt(ctx, "old", v1.Adopt{LUNs: []string{"nvme1n1", "nvme0n1"}})))
		v, err := c.Volumes().Details(ctx, "old/web")
		require.NoError(t, err)
		require.Equal(t, 2, v.CurrentCopies)
		require.EqualValues(t, 7, nodetest.Mark(t, s.Node, "old/web", 0))
	})
}

func TestLocalPoolIsMadeAnewAfterTheLossOfAllDisks(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		disks := withNVMe(i)
		s := i.AddMember("a")
		createTank(t, s.As("ann"))
		_, err := s.As("ann").VMs().Create(ctx, v1.Definition{Name: "db", Memory: 2 << 20, Kernel: "talk", Disks: []v1.DefinedDisk{{Volume: "tank/db"}}})
		require.NoError(t, err)
		s.Fail()
		(*disks)[0].Fail(block.ErrGone)
		(*disks)[1].Fail(block.ErrGone)
		s.Boot(nil)
		c := s.As("ann")
		require.True(t, hasProblem(t, c, "pool-unreachable", "pool tank"))
		_, err = c.Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: []string{"nvme2n1"}})
		require.NoError(t, err)
		require.NoError(t, c.Volumes().Create(ctx, "tank/db", 1<<20))
	})
}

// Two nodes have a local pool of one name, and it stays each node's own.
func TestVMsOnLocalPoolsOfACluster(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		withNVMe(i)
		a, b := i.AddMember("a"), i.AddMember("b")
		ca, cb := a.As("ann"), b.As("ann")
		createTank(t, ca)
		createTank(t, cb)
		a.FormCluster(b)
		require.NoError(t, ca.Volumes().Create(ctx, "tank/db", 1<<20))
		nodetest.Mark(t, a.Node, "tank/db", 1)
		_, err := ca.VMs().Create(ctx, v1.Definition{Name: "db", Memory: 2 << 20, Kernel: "talk", Disks: []v1.DefinedDisk{{Volume: "tank/db"}}})
		require.NoError(t, err)
		act := func(c *client.Client, action string) {
			t.Helper()
			_, err := c.VMs().Act(ctx, "db", client.Any, action)
			require.NoError(t, err)
		}
		act(ca, "start")
		require.ErrorContains(t, ca.VMs().Protect(ctx, "db", client.Any, v1.Protect{}), "only this node reaches")
		completes(t, ca)(ca.Snapshots().Take(ctx, "db", v1.NewSnapshot{Name: "one"}))
		completes(t, ca)(ca.VMs().Hibernate(ctx, "db", client.Any))
		act(ca, "start")
		v, err := a.Node.VMs.Find("db")
		require.NoError(t, err)
		require.NoError(t, block.WriteAt(v.Backends().Disk(0), slices.Repeat([]byte{2}, 512), 4096))

		completes(t, ca)(ca.VMs().Migrate(ctx, "db", client.Any, v1.Move{To: "b"}))
		require.Empty(t, a.Node.Pools.SlabPool("tank").Volumes())
		completes(t, cb)(cb.VMs().MoveStorage(ctx, "db", client.Any, v1.StorageMove{Pool: "main", DeleteSource: true}))
		completes(t, cb)(cb.VMs().MoveStorage(ctx, "db", client.Any, v1.StorageMove{Pool: "tank", DeleteSource: true}))
		act(cb, "stop")
		require.EqualValues(t, 2, nodetest.Mark(t, b.Node, "tank/db", 0))
		completes(t, cb)(cb.VMs().Clone(ctx, "db", client.Any, "copy"))

		a.Fail() // b has no quorum
		time.Sleep(time.Minute)
		require.NoError(t, nodetest.Revert(t, b.Node, "db", "one"))
		act(cb, "stop")
		require.EqualValues(t, 1, nodetest.Mark(t, b.Node, "tank/db", 0))
		require.NoError(t, cb.Volumes().Create(ctx, "tank/more", 1<<20))
	})
}

func TestMemberResumesWhenThePoolWithItsLogOpens(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		disks := withNVMe(i)
		a, b, c := i.AddMember("a"), i.AddMember("b"), i.AddMember("c")
		createTank(t, a.As("ann"))
		main, _, err := a.Node.Pools.Volume("main/")
		require.NoError(t, err)
		_, free := main.Space()
		filler, err := main.Thick(ctx, "filler", free-mib/2)
		require.NoError(t, err)
		require.NoError(t, filler.Close())
		b.FormCluster(a, c)
		require.Len(t, a.Node.Pools.SlabPool("tank").Volumes(), 1, "the log")

		a.Fail()
		for _, d := range (*disks)[:2] {
			d.Fail(block.ErrGone)
		}
		a.Boot(nil)
		time.Sleep(time.Minute)
		require.Nil(t, a.Node.Pools.Cluster())
		(*disks)[1].Fail(nil)
		time.Sleep(time.Minute)
		require.NotNil(t, a.Node.Pools.Cluster())
		require.False(t, hasProblem(t, a.As("ann"), "membership", ""))
	})
}
