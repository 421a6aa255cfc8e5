package vmexport

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
)

func TestManyDisksGetSeveralControllers(t *testing.T) {
	var x v1.Export
	for i, bus := range strings.Fields(strings.Repeat("virtio-scsi ", 31) + strings.Repeat("nvme ", 16)) {
		x.Definition.Disks = append(x.Definition.Disks, v1.DefinedDisk{Bus: bus})
		x.Disks = append(x.Disks, v1.ExportDisk{Number: i})
	}
	var l lines
	l.hardware(&x)
	require.Contains(t, l.String(), "sata0:29,sata1:0,nvme0:0,")
	require.Contains(t, l.String(), `nvme0:14,nvme1:0"`)
}

func TestTheDescriptorHasTheSockets(t *testing.T) {
	for cores, want := range map[int]string{0: "6", 3: "3", 4: "6"} {
		text := descriptor(&v1.Export{Definition: v1.Definition{VCPUs: 6, CoresPerSocket: cores}}, nil)
		require.Contains(t, text, "6</rasd:VirtualQuantity>\n        <vmw:CoresPerSocket ovf:required=\"false\">"+want+"</vmw:CoresPerSocket>")
	}
}
