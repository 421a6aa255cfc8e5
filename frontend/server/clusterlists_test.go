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
