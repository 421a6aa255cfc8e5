package nodesim

import (
	"bytes"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/storage/block"
)

// A node that is cut off is taken for dead and removed. Its local VM must not read on, in slabs that are free.
func TestRemovedNodeReadsNoOtherVolume(t *testing.T) {
	for name, readOnly := range map[string]bool{"reader": true, "writer": false} {
		t.Run(name, func(t *testing.T) {
			scenario(t, layout{kind: oneArray, nodes: 3, lunSize: 24 * mib}, func(t *testing.T, w *world) {
				b, c := w.machines[1], w.machines[2]
				require.NoError(t, b.pool().Import("old", 4*mib, bytes.NewReader(bytes.Repeat([]byte{'A'}, 4*mib))))
				disk := onPool("old")
				disk.ReadOnly = readOnly
				time.Sleep(time.Second)
				w.defineLocal(c, "guest", disk)
				w.must(c, http.MethodPost, "/v1/vms/guest/start", nil)
				d := firstDiskOn(t, c, "guest")
				require.Equal(t, map[string]int{"A": 4096}, countKiB(readDisk(t, d)))

				defer w.cutOff(c)()
				time.Sleep(time.Minute)
				w.must(b, http.MethodDelete, "/v1/cluster/members/c?force=true", nil)
				w.must(b, http.MethodDelete, "/v1/volumes/shared/old", nil)
				require.NoError(t, b.pool().Import("secret", 18*mib, bytes.NewReader(bytes.Repeat([]byte{'S'}, 18*mib))))

				got := make([]byte, 4<<10) // one request, which is answered before the node can check its key
				if err := block.ReadAt(d, got, 0); err != nil {
					t.Logf("the guest gets: %v", err)
					return
				}
				require.Zero(t, countKiB(got)["S"], "KiB of another volume that the guest reads: %v", countKiB(got))
			})
		})
	}
}

// Commands that would take a LUN from under its pool.
func TestGuardsOfPoolLUN(t *testing.T) {
	scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
		a, b := w.machines[0], w.machines[1]
		g := w.protectedGuest(a, mirroredVM, 2)
		refused := func(err error) {
			require.Error(t, err)
			t.Log(err)
		}
		refused(w.ask(a, http.MethodPost, "/v1/vms/mirrored/disks/0/move", v1.DiskMove{SAN: "west/1", Erase: true}))
		refused(w.ask(b, http.MethodPost, "/v1/pools/shared/remove", map[string]string{"lun": "west/1"}))
		refused(w.ask(b, http.MethodDelete, "/v1/pools/shared", nil))
		refused(w.ask(b, http.MethodPost, "/v1/pools", v1.NewClusterPool{Name: "other", LUNs: []string{"west/1"}, Erase: true}))
		refused(w.ask(b, http.MethodPost, "/v1/pools/other/adopt", v1.Adopt{LUNs: []string{"west/1"}, Force: true}))
		refused(w.ask(b, http.MethodDelete, "/v1/volumes/shared/mirrored", nil))
		for name, shares := range map[string]bool{"alone": false, "sharing": true} {
			if w.ask(b, http.MethodPost, "/v1/vms", definition(name, v1.DefinedDisk{SAN: "west/1", MultiWriter: shares})) == nil {
				refused(w.ask(b, http.MethodPost, "/v1/vms/"+name+"/start", nil))
			}
		}
		w.mustWrite(failoverTime, g)
	})
}

func TestIdleVolumeShowsItsUnreachableCopy(t *testing.T) {
	scenario(t, layout{kind: twoArrays, nodes: 3}, func(t *testing.T, w *world) {
		a := w.machines[0]
		require.NoError(t, a.pool().Create("idle", mib))
		time.Sleep(10 * time.Second)
		defer w.turnOff(0)()
		time.Sleep(30 * time.Second)
		var p v1.PoolDetails
		require.NoError(t, a.api.Do(t.Context(), http.MethodGet, "/v1/pools/"+poolName, "", nil, &p))
		require.Len(t, p.Degraded, 1)
		require.Equal(t, 1, p.Degraded[0].CurrentCopies)
		for _, c := range p.Degraded[0].Legs {
			require.Equal(t, c.LUNs[0] == "east/1", c.Unreachable, c.LUNs)
		}
	})
}
