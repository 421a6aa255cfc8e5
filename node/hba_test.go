package node_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/node/nodetest"
	"ringo/node/storage/hba"
	"ringo/node/storage/hba/hbatest"
	"ringo/node/storage/hostdisk"
	"ringo/node/store"
	"ringo/storage/iscsi/memtarget"
)

// A new SAN takes the local disks that are its LUNs, unless ringo.yaml names one.
func TestSANWithWWPNsClaimsItsLUNs(t *testing.T) {
	for _, named := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			const vms = "vms:\n  - {name: web, memory: 8M, kernel: talk, autostart: false%s}\n"
			_, n := nodetest.Load(t, 64*mib, fmt.Sprintf(vms, ""))
			target := &memtarget.Target{Unit: memtarget.NewUnit(mib), Groups: true}
			before, local := len(n.Disks.List()), ""
			for portal := range 2 {
				card := hbatest.NewCard(t, n.SAN.HBAs.Fabric, 0x2100000000000001+uint64(portal), target, portal)
				for len(card.Found) > 0 {
					local = n.Disks.Add(hostdisk.Disk{Driver: "qla2xxx", Disk: <-card.Found})
				}
			}
			require.Equal(t, []string{"21:00:00:00:00:00:00:01", "21:00:00:00:00:00:00:02"}, n.WWPNs())

			config := "san: [{name: array, wwpns: [50:06:01:60:00:00:00:00, 50:06:01:60:00:00:00:01]}]\n" + fmt.Sprintf(vms, ", disks: [{san: array/1}]")
			if named {
				config += "  - {name: db, memory: 8M, kernel: talk, autostart: false, disks: [{device: " + local + "}]}\n"
			}
			require.NoError(t, n.Editor.Apply([]byte(config), store.Any))
			web, err := n.VMs.Find("web")
			require.NoError(t, err)
			if named {
				require.ErrorContains(t, web.Start(), hba.ErrLocal.Error())
				require.Len(t, n.Disks.List(), before+1)
				require.Empty(t, n.UnusedLUNs(t.Context()))
				return
			}
			require.Len(t, n.Disks.List(), before)
			luns := n.UnusedLUNs(t.Context())
			require.Len(t, luns, 1)
			require.Equal(t, []any{"array/1", uint64(mib), "VM web", 2}, []any{luns[0].Name, luns[0].Info.Size, luns[0].User, len(luns[0].Paths)})
			require.NoError(t, web.Start())
			synctest.Wait()
			require.Equal(t, 2, n.SAN.List()[0].Usable)
			require.NoError(t, web.Stop())
		})
	}
}
