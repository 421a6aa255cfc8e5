package member_test

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/internal/release"
)

// cameFrom makes a cluster one that was updated from a release: its members have that level, and its state none.
func cameFrom(t *testing.T, l release.Level, all ...*machine) {
	for _, level := range []release.Level{l, 0} {
		require.NoError(t, member.SetLevel(t.Context(), all[0].Member, level))
		time.Sleep(5 * time.Second)
	}
	requireLevel(t, l, all...)
}

func requireLevel(t *testing.T, l release.Level, all ...*machine) {
	t.Helper()
	for _, m := range all {
		require.Equal(t, l, m.Node.Level(), m.name)
	}
}

func TestOnlyAFinalizationChangesFormats(t *testing.T) {
	onPool(t, func(t *testing.T, x *array) {
		x.a.protect("web", onVolumeWithTPM)
		cameFrom(t, release.Level02, x.a, x.b, x.c)
		final := func(want bool) {
			t.Helper()
			time.Sleep(3 * time.Minute)
			require.Equal(t, want, x.a.Node.Pools.Cluster().AllowsPartialExtents(), "partial extents")
			require.Equal(t, want, x.a.VM("web").NVRAM.Volume != 0, "NVRAM on a volume")
		}
		final(false)
		x.c.cut()
		require.NoError(t, x.a.Finalize(t.Context()))
		final(true)
		x.c.boot()
		time.Sleep(15 * time.Second)
		requireLevel(t, release.Newest, x.a, x.b, x.c)
	})
}

func TestLaterKeysWaitForTheFinalization(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		a, b := all[0], all[1]
		requireLevel(t, release.Newest, all...)
		cameFrom(t, release.Level02, all...)
		const job = "backup-jobs: [{name: night, target: nas, at: '02:00', test-every: 7d}]"
		vm := state.VM{Name: "web", Definition: "{name: web, memory: 8M, kernel: talk, machine: ringo-4}"}
		require.ErrorIs(t, b.SetSettings(t.Context(), "", job), release.ErrNotFinal)
		require.ErrorIs(t, b.Define(t.Context(), vm), release.ErrNotFinal)
		require.False(t, b.Allows(release.Level03))

		member.ForgetFeatures(a.Member, "c")
		require.ErrorIs(t, a.Finalize(t.Context()), member.ErrEarlierVersion)
		require.NoError(t, b.Finalize(t.Context()))
		require.NoError(t, b.SetSettings(t.Context(), "", job))
		require.NoError(t, b.Define(t.Context(), vm))
	})
}

func TestAMemberWithAFailedStoreHasTheClustersLevel(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		c := all[2]
		cameFrom(t, release.Level03, all...)
		c.cut()
		var err error
		c.Node, err = c.host.NewNode(t, strings.Replace(c.config, "name: c}", "name: c, state: sdz}", 1))
		require.Error(t, cmp.Or(err, c.Node.Config.Store().Err()))
		c.begin()
		time.Sleep(15 * time.Second)
		requireLevel(t, release.Level03, all...)
		require.ErrorIs(t, c.SetSettings(t.Context(), "", "backup-jobs: [{name: night, test-every: 7d}]"), release.ErrNotFinal)
		require.NoError(t, c.Finalize(t.Context()))
		requireLevel(t, release.Newest, c)
	})
}

func TestANewMemberHasTheClustersLevelAtOnce(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		cameFrom(t, release.Level03, all...)
		d := all[0].rack.add("d")
		defer d.cut()
		d.join(t, all[0])
		requireLevel(t, release.Level03, d)
	})
}

func TestANewMemberOfAClusterWithoutALevelHasThatOfItsInviter(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		a, d := all[0], all[0].rack.add("d")
		defer d.cut()
		cameFrom(t, release.Level01, all...)
		all[2].cut()
		defer all[2].boot()
		member.ForgetFeatures(a.Member, "c")
		member.ForgetFeatures(all[1].Member, "c")
		time.Sleep(15 * time.Second)
		require.NoError(t, member.SetLevel(t.Context(), a.Member, 0))
		require.Error(t, d.Join(t.Context(), &member.Invitation{Cluster: 1, Name: "absent", Level: release.Level01}))
		requireLevel(t, release.Newest, d)

		i, err := a.Invite(t.Context(), state.Member{Name: "d", Addresses: []string{d.at().IP.String()}})
		require.NoError(t, err)
		i.Level = a.Node.Level()
		require.NoError(t, d.Join(t.Context(), i))
		requireLevel(t, release.Level01, d)
	})
}

// Such a VM opens no backends, and so has chosen no key at its start.
func TestAVMWithoutDevicesThatWasProtectedWhileOnGetsItsID(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		a := all[0]
		require.NoError(t, member.SetLevel(t.Context(), a.Member, release.Level04))
		time.Sleep(5 * time.Second)
		require.NoError(t, a.startOwn("web", "memory: 8M\nkernel: talk\n"))
		require.NoError(t, a.Protect(t.Context(), state.VM{Name: "web"}))
		require.NoError(t, a.Finalize(t.Context()))
		time.Sleep(5 * time.Second)
		require.Equal(t, a.VM("web").Identity.ID(), a.vm("web").ID())
		require.Equal(t, a.VM("web").Key(), a.vm("web").Key())
		require.True(t, running(a, "web"))
	})
}

// A VM of the bundle has an empty mark, so it loses its dormant ID when it becomes an HA VM.
func TestARunningVMForgetsAnIDThatItHasLost(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		a := all[0]
		v := a.vm("own-a")
		lost := v.ID()
		require.NoError(t, member.SetLevel(t.Context(), a.Member, release.Level04))
		time.Sleep(5 * time.Second)
		require.NoError(t, v.Start())
		require.NoError(t, a.Protect(t.Context(), state.VM{Name: "own-a"}))
		require.NoError(t, a.Finalize(t.Context()))
		time.Sleep(5 * time.Second)
		id := a.VM("own-a").Identity.ID()
		require.NotEqual(t, lost, id)
		require.Equal(t, id, v.ID())

		require.NoError(t, a.Unprotect(t.Context(), *a.VM("own-a")))
		time.Sleep(5 * time.Second)
		require.Same(t, v, a.vm("own-a"))
		require.Len(t, all[1].Inventories()["a"], 1)
		require.Equal(t, id, all[1].Inventories()["a"][0].Identity.ID())
		require.NoError(t, v.Stop())
	})
}
