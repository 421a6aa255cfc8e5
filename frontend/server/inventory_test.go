package server_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/internal/release"
)

func TestTheInventoryHasWhatItsUserSees(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		createOn(t, r.Nodes[1], "db")
		createOn(t, r.Nodes[2], "web", "shop")
		_, err := r.a.VMs().Patch(ctx, "web", client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: "folder", Value: "=Shop/Front end"}}})
		require.NoError(t, err)
		succeeds(t)(r.a.Access().ChangeUser(ctx, "oli", v1.UserChange{Tags: "shop"}))
		time.Sleep(5 * time.Second)
		r.Nodes[1].Fail()

		file, err := r.a.VMs().InventoryCSV(ctx)
		require.NoError(t, err)
		require.Contains(t, string(file), "\ndb,,b,unknown,")
		require.Contains(t, string(file), "\nweb,'=Shop/Front end,c,stopped,")
		file, err = r.Nodes[0].As("oli").VMs().InventoryCSV(ctx)
		require.NoError(t, err)
		require.Regexp(t, "^[^\n]*\nweb,[^\n]*\n$", string(file))
	})
}

func TestANewVMWithFurtherDisks(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		volumesOf := func(vm string) (all []string) {
			v, err := r.a.VMs().Get(ctx, vm)
			require.NoError(t, err)
			for _, d := range v.Definition.Disks {
				all = append(all, strings.TrimSpace(d.Volume+" "+d.Bus))
				r.volume(r.a, d.Volume)
			}
			return all
		}
		p := v1.Provision{Name: "db", Memory: 64 * mib, Firmware: "bios", Disk: mib, Pool: "tank", Network: v1.NoNetwork}
		p.NewDisks = []v1.NewDisk{{Size: 2 * mib}, {Size: mib, Pool: "absent"}}
		_, err := r.a.VMs().CheckProvision(ctx, p)
		require.Equal(t, "new-disks", (*refused(t, http.StatusUnprocessableEntity, err).Problems)[0].Field)

		p.NewDisks[1] = v1.NewDisk{Size: mib, Pool: "main", Bus: "nvme"}
		completes(t, r.a)(r.a.VMs().Provision(ctx, p))
		require.Equal(t, []string{"tank/db-disk0", "tank/db-disk1", "main/db-disk0 nvme"}, volumesOf("db"))
		require.EqualValues(t, 2*mib, r.volume(r.a, "tank/db-disk1").Size)

		completes(t, r.a)(r.a.VMs().Provision(ctx, v1.Provision{Name: "copy", From: "db", NewDisks: []v1.NewDisk{{Size: mib}}}))
		require.Equal(t, "tank/copy-disk2", volumesOf("copy")[3])
	}, "east/1")
}

func TestTheBackupsOfALostNodesVMAreListed(t *testing.T) {
	onBackupLab(t, release.Level05, []string{"a", "b", "c"}, func(t *testing.T, l *backupLab) {
		l.define(1, "db", "db", "autostart: false")
		l.job(3)
		l.run()
		l.nodes[1].Fail()
		time.Sleep(30 * time.Second)
		all, err := l.admin.VMs().Backups(t.Context(), "db")
		require.NoError(t, err)
		require.Len(t, all, 1)
		_, err = l.admin.Access().ChangeUser(t.Context(), "oli", v1.UserChange{Tags: "shop"})
		require.NoError(t, err)
		_, err = l.owner.VMs().Backups(t.Context(), "db")
		refused(t, http.StatusForbidden, err)
	})
}
