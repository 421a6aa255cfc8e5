package node_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/label/labeltest"
	"ringo/storage/pool"
	"ringo/storage/ram"
)

// withSpareDisks starts a node whose disks sdc and sdd are spare, and returns sdd.
func withSpareDisks(t *testing.T, config string) (*nodetest.Machine, *node.Node, block.Disk) {
	m := nodetest.NewMachine(t, 64*mib)
	m.AddDisk(mib)
	m.AddDisk(labeltest.MinSize)
	d := ram.NewBytes(make([]byte, labeltest.MinSize), false)
	m.Host.Disks = append(m.Host.Disks, hostdisk.Disk{Name: "sdd", Driver: "ram", Disk: d})
	n, _ := m.NewNode(t, config) // a plain pool is not made yet
	return m, n, d
}

const withSettings = "node: {state: sdb}\n" + nodetest.OneVM

func createMirror(t *testing.T, n *node.Node) {
	disks, err := n.NewPoolDisks(nil, []string{"sdc", "sdd"}, true)
	require.NoError(t, err)
	draft, err := n.Pools.NewDraft("tank")
	require.NoError(t, err)
	require.NoError(t, draft.Manager.CreatePool(t.Context(), "tank", 2))
	for _, d := range disks {
		if err := draft.Manager.AddLUN(t.Context(), "tank", d); err != nil {
			require.NoError(t, errors.Join(err, draft.Close()))
		}
	}
	require.NoError(t, n.DefinePool(draft))
}

func TestEraseFromAnyFormat(t *testing.T) {
	for _, from := range labeltest.Formats() {
		t.Run(from.Name+" to a local pool", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, n, d := withSpareDisks(t, withSettings)
				require.NoError(t, from.Write(d))
				createMirror(t, n)
				require.Equal(t, []string{labeltest.LUN, labeltest.Catalog}, labeltest.Found(d))
			})
		})
		t.Run(from.Name+" to an empty disk", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, n, d := withSpareDisks(t, withSettings)
				require.NoError(t, from.Write(d))
				err := n.WipeDisk("sdd")
				if strings.HasPrefix(from.Name, "boot medium") || from.Name == "swap in partitions" {
					require.ErrorIs(t, err, hostdisk.ErrNothingToWipe)
					return
				}
				require.NoError(t, err)
				require.Subset(t, []string{"partition table", "second GPT"}, labeltest.Found(d), "a wipe leaves only the table")
			})
		})
		t.Run(from.Name+" to a plain pool", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, n, d := withSpareDisks(t, "pools: [{name: main, device: sdd}]\n"+withSettings)
				require.NoError(t, from.Write(d))
				require.NoError(t, n.Pools.List()[0].Create(true))
				require.Equal(t, []string{labeltest.PlainPool}, labeltest.Found(d))
			})
		})
	}
}

// TestVolumeDataIsNoLabel: the middle and the end of a pool's disk belong to volumes, whose guests can write anything.
func TestVolumeDataIsNoLabel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, n, d := withSpareDisks(t, withSettings)
		createMirror(t, n)
		other, end := ram.NewBytes(make([]byte, labeltest.MinSize), false), make([]byte, 4096)
		require.NoError(t, pool.Create(other, 0))
		require.NoError(t, block.ReadAt(other, end, labeltest.MinSize-4096))
		require.NoError(t, block.WriteAt(d, end, labeltest.MinSize-4096))
		n, err := nodetest.Restart(t, m, n, withSettings)
		require.NoError(t, err)
		time.Sleep(time.Minute)
		require.Empty(t, n.Problems())
	})
}
