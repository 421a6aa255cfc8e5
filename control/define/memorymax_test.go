package define

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
)

func TestOnlyManualHotAddGivesWayToAPCIDevice(t *testing.T) {
	add := v1.Edit{Op: v1.EditAdd, Key: "pci", Value: "ssd"}
	manual := &bundle.VM{MemoryMax: 4 << 30, MemoryHotAdd: bundle.HotAddManual}
	require.Len(t, endHotAdd(manual, []v1.Edit{add}), 2)
	require.Empty(t, endHotAdd(manual, []v1.Edit{setKey("fault-tolerant", "false")}))
	require.Empty(t, endHotAdd(manual, []v1.Edit{add, setKey("memory-max", "8G")}), "the user's own limit is refused instead")
	require.Empty(t, endHotAdd(&bundle.VM{MemoryMax: 4 << 30}, []v1.Edit{add}))
}
