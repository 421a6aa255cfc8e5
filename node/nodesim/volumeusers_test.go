package nodesim

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/node/store"
)

// A silent member makes the deletion's checks slow. A VM gets the volume at each second of them.
func TestAVolumeIsNotDeletedUnderANewVM(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
		c, a, b := &changer{world: w}, w.machines[0], w.machines[1]
		volume := c.newVolume()
		defer w.cutOff(w.machines[2])()
		time.Sleep(silenceTime)
		text := []byte("{name: web, memory: 8M, kernel: talk, disks: [{volume: " + volume + "}]}")
		for delay := time.Second / 2; ; delay += time.Second {
			deleted := make(chan error, 1)
			go func() { deleted <- c.ask(b, http.MethodDelete, "/v1/volumes/"+volume, nil) }()
			time.Sleep(delay)
			if a.volume(strings.TrimPrefix(volume, poolName+"/")) == nil {
				require.NoError(t, <-deleted)
				require.Greater(t, delay, time.Second, "no VM has met the deletion")
				return
			}
			editor := a.up.Load().node.Editor
			require.NoError(t, editor.Define("web", text, ""))
			require.ErrorContains(t, <-deleted, "in use by the VM web on a", "after %v", delay)
			require.NoError(t, editor.Delete("web", store.Any))
			time.Sleep(time.Second)
		}
	})
}

func TestAVolumeStaysWhileItsNodeCannotReadItsSettings(t *testing.T) {
	withLocalVM(t, asDefined, func(t *testing.T, c *changer, v *modelVM) {
		a, b := c.machines[0], c.machines[1]
		c.stop(v)
		a.cutPower()
		a.config = strings.Replace(a.config, "state: sdb", "state: sdz", 1)
		a.start()
		time.Sleep(silenceTime)
		_, err := a.api.VMs().List(t.Context())
		require.NoError(t, err)
		require.ErrorContains(t, c.ask(b, http.MethodDelete, "/v1/volumes/"+v.disks[0], nil), "in use by the VM web on a")
	})
}

func TestANodeWithoutQuorumWarnsOfANewClusterVolume(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
		c, a := &changer{world: w}, w.machines[0]
		volume := c.newVolume()
		defer w.cutOff(a)()
		time.Sleep(silenceTime)
		var created v1.VM
		require.NoError(t, a.api.Do(t.Context(), http.MethodPost, "/v1/vms", "", definition("web", v1.DefinedDisk{Volume: volume}), &created))
		require.Len(t, created.Warnings, 1)
		require.Contains(t, created.Warnings[0], "may delete "+volume)
	})
}
