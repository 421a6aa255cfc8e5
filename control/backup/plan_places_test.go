package backup

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The default serial number of a SCSI disk follows from its place. A disk that moves up gets the names in /dev/disk/by-id of
// the one that was left out, so the guest mounts it at that one's mount point.
func TestASCSIDiskKeepsItsPlaceWhenAnotherIsNotInTheBackup(t *testing.T) {
	const disks = "disks: [{volume: main/system, bus: pvscsi}, {volume: main/scratch, bus: pvscsi}, {volume: main/data, bus: pvscsi}]"
	_, p := planOf(t, "web", disks, Disk{Number: 0}, Disk{Number: 2})
	require.Regexp(t, `main/data[^}]*scsi-id: ['"]?2`, p.Text)
}

func TestAVolumesNumberStaysApartFromItsVMs(t *testing.T) {
	for name, want := range map[string]string{"web": "main/web0", "web2": "main/web2-0", "shop": "main/shop0"} {
		_, p := planOf(t, name, "disks: [{volume: main/web0}]", Disk{Number: 0})
		require.Equal(t, want, p.Volumes[0].Name)
	}
}
