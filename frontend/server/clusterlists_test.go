package server_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
)

func TestVolumesOfAllMembers(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		require.NoError(t, r.a.Volumes().Create(ctx, "tank/data", mib))
		require.NoError(t, r.a.Volumes().Create(ctx, "main/data", mib))
		require.NoError(t, r.c.Volumes().Create(ctx, "main/data", mib))
		places := func(all []v1.Volume, err error) (found []string) {
			require.NoError(t, err)
			for _, v := range all {
				if strings.HasSuffix(v.Name, "/data") {
					found = append(found, v.Node+":"+v.Name)
				}
			}
			return found
		}
		require.Equal(t, []string{":tank/data", "a:main/data", "c:main/data"}, places(r.b.Volumes().ListCluster(ctx)))
		require.Empty(t, r.b.Missing())
		require.Equal(t, []string{":tank/data"}, places(r.b.Volumes().List(ctx)), "as released")

		r.Nodes[2].Fail()
		require.Equal(t, []string{":tank/data", "a:main/data"}, places(r.b.Volumes().ListCluster(ctx)))
		require.Equal(t, "c", r.b.Missing())
	}, "east/1")
}

func TestPoolsOfAllMembers(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		places := func(all []v1.Pool, err error) (found []string) {
			require.NoError(t, err)
			for _, p := range all {
				place := p.Name + " on "
				for _, on := range *p.Nodes {
					place += on.Node + on.Problem
				}
				found = append(found, place)
			}
			return found
		}
		require.ElementsMatch(t, []string{"tank on bac", "main on a", "main on b", "main on c"}, places(r.b.Volumes().ClusterPools(t.Context())))

		r.Nodes[2].Fail()
		require.ElementsMatch(t, []string{"tank on ba", "main on a", "main on b"}, places(r.b.Volumes().ClusterPools(t.Context())))
		require.Equal(t, "c", r.b.Missing())
	}, "east/1")
}

func TestTheOverviewTellsWhichMemberHasNewsOfTasks(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		changed := func() (byMember []time.Time) {
			time.Sleep(2 * time.Second) // the overview is cached
			for _, m := range r.Nodes[0].Cluster(t).Members {
				byMember = append(byMember, m.TasksChanged)
			}
			return byMember
		}
		before := changed()
		require.NoError(t, r.c.Upload(t.Context(), "main/image", strings.NewReader("data"), 4, nil))
		after := changed()
		require.Equal(t, before[:2], after[:2])
		require.True(t, after[2].After(before[2]))
	}, "east/1")
}

func TestSnapshotsOfAnotherNodesVMAreNoOrphans(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.defineOn("tank", "web")
		completes(t, r.a)(r.a.Snapshots().Take(ctx, "web", v1.NewSnapshot{Name: "old"}))
		completes(t, r.a)(r.a.VMs().Rename(ctx, "web", client.Any, "shop"))
		// The snapshot's volume no longer leads to the VM.
		_, err := r.a.VMs().Patch(ctx, "shop", client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditRemove, Key: "disks"}}})
		require.NoError(t, err)
		check := func() {
			all, err := r.b.Volumes().List(ctx)
			require.NoError(t, err)
			parts := slices.DeleteFunc(all, func(v v1.Volume) bool { return !v.Snapshot })
			require.Len(t, parts, 2)
			require.Equal(t, "shop", parts[0].SnapshotOf+parts[1].SnapshotOf)
			for _, v := range parts {
				require.Contains(t, refused(t, http.StatusConflict, r.b.Volumes().Delete(ctx, v.Name, client.Any)).Found, "snapshot old of VM shop on a")
			}
		}
		check()
		r.Nodes[0].Fail()
		time.Sleep(30 * time.Second)
		check()
	}, "east/1")
}

func TestErrorsAboutAVolumeNameItsNode(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		require.NoError(t, r.c.Volumes().Create(ctx, "main/data", mib))
		require.Contains(t, refused(t, http.StatusNotFound, r.b.Volumes().Delete(ctx, "main/data", client.Any)).Do, "--on c")
		require.Contains(t, refused(t, http.StatusNotFound, r.b.Do(ctx, http.MethodGet, "/v1/volumes/main/data", "", nil, nil)).Do, "--on c")
		require.Contains(t, refused(t, http.StatusNotFound, r.b.Volumes().Delete(ctx, "main/none", client.Any)).Do, "volume list")

		r.defineOn("tank", "web")
		err := r.b.Do(ctx, http.MethodPost, "/v1/volumes/tank/web/rename", client.Any, v1.VolumeRename{Name: "shop"}, nil)
		require.Contains(t, refused(t, http.StatusConflict, err).Do, "--on a")
	}, "east/1")
}

func TestErrorsAboutAVMKnowTheCluster(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		r.defineOn("tank", "web")
		r.defineOn("tank", "guarded")
		r.defineOn("main", "bound")
		require.NoError(t, r.a.VMs().Protect(ctx, "guarded", client.Any, v1.Protect{}))
		time.Sleep(3 * time.Second)
		_, err := r.b.VMs().Get(ctx, "none")
		require.Regexp(t, "there are: bound, .*guarded, .*web", refused(t, http.StatusNotFound, err).Found)
		_, err = r.a.VMs().Recover(ctx, "guarded", v1.Recover{})
		require.ErrorContains(t, err, "is an HA VM, which")
		_, err = r.a.VMs().Recover(ctx, "web", v1.Recover{})
		require.ErrorContains(t, err, "is on the node a, which answers")
		_, err = r.a.VMs().Rename(ctx, "web", client.Any, "web")
		require.Contains(t, refused(t, http.StatusConflict, err).Found, "has that name already")

		r.Nodes[0].Fail()
		time.Sleep(30 * time.Second)
		web, err := r.b.VMs().Details(ctx, "web")
		require.NoError(t, err)
		require.Empty(t, web.Unrecoverable)
		bound, err := r.b.VMs().Details(ctx, "bound")
		require.NoError(t, err)
		require.Contains(t, bound.Unrecoverable, "main/bound, which only its own node reaches")
		require.Empty(t, r.b.Missing(), "one VM is no list")
	}, "east/1")
}
