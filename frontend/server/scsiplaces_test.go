package server_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/internal/release"
)

// A SCSI disk's default serial number, and its place among sda and sdb, follow from its slot and its address.
func TestSCSIDisksKeepTheirPlacesWhenTheirVolumesGetOtherNames(t *testing.T) {
	for name, change := range map[string]func(*testing.T, *backupLab){
		"rename": func(t *testing.T, l *backupLab) {
			_, err := l.admin.Volumes().Rename(t.Context(), "main/system", client.Any, "root")
			require.NoError(t, err)
		},
		"restore of a disk": func(_ *testing.T, l *backupLab) {
			l.job(0, "db")
			l.run()
			l.restore(v1.TargetRestore{Backup: "db", Disks: []int{0}, Replace: true})
		},
		"restore of the VM": func(_ *testing.T, l *backupLab) {
			l.job(0, "db")
			l.run()
			l.restore(v1.TargetRestore{Backup: "db", Replace: true})
		},
	} {
		t.Run(name, func(t *testing.T) {
			onBackupLab(t, release.Newest, []string{"a"}, func(t *testing.T, l *backupLab) {
				for _, volume := range []string{"main/system", "main/data"} {
					require.NoError(t, l.admin.Volumes().Create(t.Context(), volume, 4096))
				}
				const text = "{name: db, memory: 8M, kernel: talk, disks: [{bus: pvscsi, volume: main/system}, {bus: pvscsi, volume: main/data}]}"
				require.NoError(t, l.nodes[0].Node.Editor.Define("db", []byte(text), ""))
				places := func() (all []string) {
					for _, d := range l.get("db").Definition.Disks {
						all = append(all, fmt.Sprint(d.Slot, "/", d.SCSIID))
					}
					return all
				}
				before := places()
				change(t, l)
				require.Equal(t, before, places())
			})
		})
	}
}

// A disk that is replaced may be in use, so on the other buses the change waits for a restart.
func TestAnotherBackendDoesNotPullASCSIDiskFromARunningGuest(t *testing.T) {
	for _, bus := range []string{"virtio", "virtio-scsi"} {
		t.Run(bus, func(t *testing.T) {
			onFakeClock(t, func(t *testing.T) {
				const disks = "memory: 8M\ndisks: [{ram: %s, bus: %s}, {ram: 2M, bus: %[2]s}]"
				p := startPlugged(&site{install(t).Add("a"), t}, fmt.Sprintf(disks, "1M", bus))
				pending := p.define(fmt.Sprintf(disks, "3M", bus))
				require.NotEmpty(t, pending, "the guest has lost its first disk")
			})
		})
	}
}
