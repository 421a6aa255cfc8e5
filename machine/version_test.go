package machine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/devices/virtio"
)

// TestReleasedVersions pins what guests of the released versions have seen.
func TestReleasedVersions(t *testing.T) {
	for _, want := range []Version{
		{Name: "ringo-1"},
		{
			Name: "ringo-2", Devices: PCI | RNG | Balloon | VirtioConsole | Vsock,
			Virtio: virtio.FeatureSet{
				Transport: 0x105_3000_0000, Block: 0x7e66, Net: 0x1c0_0000_00e7_99af,
				Balloon: 0x26, Console: 0x5, Vsock: 0x1, Mem: 0x2, SCSI: 0x6,
			},
		},
	} {
		v, err := Lookup(want.Name)
		require.NoError(t, err)
		require.Equal(t, want.Devices, v.Devices, want.Name)
		require.Equal(t, want.Virtio, v.Virtio, want.Name)
	}
}

func TestUnknownVersion(t *testing.T) {
	_, err := Lookup("ringo-0")
	require.ErrorContains(t, err, `machine "ringo-0" is not known; this node knows ringo-1, ringo-2`)
}

// TestBundleKnowsTheVersions: api/bundle imports nothing of the project, so it has a list of its own.
func TestBundleKnowsTheVersions(t *testing.T) {
	require.Equal(t, Versions(), bundle.Machines())
}
