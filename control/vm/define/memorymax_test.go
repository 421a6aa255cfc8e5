package define

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
)

func TestOnlyTheDefaultHotAddGivesWayToAPCIDevice(t *testing.T) {
	const node = 16 << 30
	add := v1.Edit{Op: v1.EditAdd, Key: "pci", Value: "ssd"}
	manual := &bundle.VM{Memory: 1 << 30, MemoryMax: 4 << 30, MemoryHotAdd: bundle.HotAddManual}
	require.Len(t, endHotAdd(manual, node, []v1.Edit{add}), 2)
	require.Empty(t, endHotAdd(manual, node, []v1.Edit{setKey("fault-tolerant", "false")}))
	require.Empty(t, endHotAdd(manual, node, []v1.Edit{add, setKey("memory-max", "8G")}), "the user's own limit is refused instead")
	require.Empty(t, endHotAdd(&bundle.VM{Memory: 1 << 30, MemoryMax: 4 << 30}, node, []v1.Edit{add}))

	manual.MemoryMax = 3 << 30
	require.Empty(t, endHotAdd(manual, node, []v1.Edit{add}), "the user has chosen it earlier")
	require.Len(t, endHotAdd(manual, 3<<30, []v1.Edit{add}), 2, "the default of a small node")
}
