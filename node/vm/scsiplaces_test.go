package vm

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/config/settings"
)

// The default serial number of a SCSI disk follows from its place, and Linux orders the disks by it. A rename of a volume and
// a restore in place change only the volume. A disk of any other bus then keeps its slot.
func TestASCSIDiskKeepsItsPlaceOnAnotherVolume(t *testing.T) {
	const node = "pools: [{name: main, device: sda}]\nvms:\n- {name: db, memory: 64M, firmware: bios, disks: "
	parse := func(text string) []bundle.VM {
		var archive bytes.Buffer
		require.NoError(t, bundle.Make(&archive, []byte(text), nil))
		b, err := bundle.Parse(archive.Bytes())
		require.NoError(t, err)
		return b.VMs
	}
	for name, disks := range map[string]string{
		"first of two": "[{volume: main/old, bus: virtio-scsi}, {volume: main/data, bus: virtio-scsi}]",
		"as imported":  "[{volume: main/old, bus: pvscsi, scsi-id: '0:0'}]",
	} {
		t.Run(name, func(t *testing.T) {
			before := node + disks + "}\n"
			after := strings.Replace(before, "main/old", "main/new", 1)
			tree, err := settings.Read([]byte(after))
			require.NoError(t, err)
			keepSlots(tree, parse(before), parse(after))
			definition, err := tree.Get("vms", "db")
			require.NoError(t, err)

			stored := "pools: [{name: main, device: sda}]\nvms:\n- " + strings.ReplaceAll(string(definition), "\n", "\n  ")
			require.Equal(t, parse(before)[0].DiskPlace(0), parse(stored)[0].DiskPlace(0), "%s", definition)
		})
	}
}
