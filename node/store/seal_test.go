package store_test

import (
	"encoding/binary"
	"hash/crc32"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"ringo/node/nodetest"
	"ringo/node/store"
	"ringo/storage/block"
	"ringo/storage/ram"
	"ringo/storage/state"
)

func TestSettingsOfAnyLengthAreNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &nodetest.Disk{Disk: ram.NewBytes(make([]byte, 64*mib), false)}
		h := make([]byte, 512)
		copy(h, "RINGOSET")
		h[12], h[16] = 1, 1
		binary.LittleEndian.PutUint64(h[24:], 25*mib)
		binary.LittleEndian.PutUint32(h[8:], crc32.Checksum(h[12:], crc32.MakeTable(crc32.Castagnoli)))
		require.NoError(t, block.WriteAt(d, h, 0))
		r := nodetest.NewRack(t)
		require.NoError(t, r.Boot("node: {state: sda}", d))
		require.Contains(t, strings.Join(nodetest.Logged(r.Node), "\n"), "their header announces")
	})
}

// TestSettingsFormat1: the first settings load, and what is stored then has their keys.
func TestSettingsFormat1(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		golden, err := os.ReadFile("../testdata/settings-1.yaml")
		require.NoError(t, err)
		var before, after struct {
			Format       int
			Bundle, Node string
		}
		require.NoError(t, yaml.Load(golden, &before))
		d := nodetest.NewDisk("kept")
		s, err := state.Create(d)
		require.NoError(t, err)
		require.NoError(t, s.Save(golden))

		r := nodetest.NewRack(t)
		require.NoError(t, r.Boot(before.Bundle, d))
		v, err := r.VMs.Find("web")
		require.NoError(t, err)
		require.Empty(t, v.Definition().NICs[0].MAC)
		s, err = state.Open(d)
		require.NoError(t, err)
		require.Contains(t, string(s.Text()), "serial-kept")
		require.NoError(t, yaml.Load(s.Text(), &after))
		require.Equal(t, before.Format, after.Format)
		require.Equal(t, before.Bundle, after.Bundle)
		require.YAMLEq(t, before.Node, after.Node)
	})
}

func TestOldCopyOfTheSettings(t *testing.T) {
	for _, serial := range []string{"copy", "kept", ""} {
		synctest.Test(t, func(t *testing.T) {
			r := nodetest.NewRack(t)
			spare := nodetest.NewDisk("spare")
			web := nodetest.NewDisk("web")
			main := nodetest.NewDisk("main")
			kept := nodetest.NewDisk("kept")
			r.Install(spare, web, main, kept)
			old := r.CloneDisk(kept, serial)
			require.NoError(t, r.Editor.Delete("added", store.Any))
			for _, disks := range [][]*nodetest.Disk{{spare, web, main, old, kept}, {old, kept, web, main}, {spare, web, main, kept, old}} {
				require.NoError(t, r.Boot(nodetest.Enumerated, disks...))
				require.Len(t, r.VMs.List(), 1)
				require.NoError(t, r.Use("web", 2))
			}
		})
	}
}

// TestLostSettings: the disk that remembers the names has died, and the others have moved up.
func TestLostSettings(t *testing.T) {
	for _, state := range []string{"sda", "serial-kept"} {
		synctest.Test(t, func(t *testing.T) {
			config := "node: {state: " + state + "}\nvms:\n" +
				"- {name: web, memory: 8M, kernel: talk, disks: [{device: sdb}]}\n" +
				"- {name: db, memory: 8M, kernel: talk, disks: [{device: serial-db}]}\n"
			r := nodetest.NewRack(t)
			kept := nodetest.NewDisk("kept")
			web := nodetest.NewDisk("web")
			db := nodetest.NewDisk("db")
			require.NoError(t, block.WriteAt(web, []byte(strings.Repeat("x", 512)), 0))
			require.NoError(t, r.Boot(config, kept, web, db))
			require.NoError(t, r.Use("db", 1))

			require.NoError(t, r.Boot(config, web, db))
			require.ErrorContains(t, r.Use("web", 2), "stable name")
			require.EqualValues(t, 1, r.Written(db))
			require.NoError(t, r.Use("db", 3))

			require.NoError(t, r.Boot(config, kept, web, db), "it was only late")
			require.NoError(t, r.Use("web", 2))
		})
	}
}

// TestSealFollowsTheBundle: without keys it is made of ringo.yaml.
func TestSealFollowsTheBundle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := nodetest.NewRack(t)
		spare := nodetest.NewDisk("spare")
		web := nodetest.NewDisk("web")
		main := nodetest.NewDisk("main")
		kept := nodetest.NewDisk("kept")
		r.Install(spare, web, main, kept)
		const next = nodetest.Enumerated + "# another bundle\n"
		require.NoError(t, r.Boot(next, spare, web, main, kept))
		require.NoError(t, r.Boot(next, web, main, kept))
		require.Len(t, r.VMs.List(), 2)
	})
}
