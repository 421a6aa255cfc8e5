package node_test

import (
	"encoding/binary"
	"hash/crc32"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/node/store"
	"ringo/storage/block"
	"ringo/storage/part"
	"ringo/storage/pool"
	"ringo/storage/ram"
	"ringo/storage/state"
)

// hostDisk is a disk that may have a serial number.
type hostDisk struct {
	block.Disk
	serial string
}

func (d *hostDisk) Info() block.Info {
	i := d.Disk.Info()
	i.Serial = d.serial
	return i
}

func newDisk(serial string) *hostDisk {
	return &hostDisk{ram.NewBytes(make([]byte, 8*mib), false), serial}
}

// rack is a machine whose disks change between its starts.
type rack struct {
	*nodetest.Machine
	*node.Node
	t *testing.T
}

func newRack(t *testing.T) *rack { return &rack{Machine: nodetest.NewMachine(t, 64*mib), t: t} }

// boot starts the node anew with disks that are named as drivers name them.
func (r *rack) boot(config string, disks ...*hostDisk) (err error) {
	if r.Node != nil {
		require.NoError(r.t, r.Close())
	}
	r.Host.Disks = nil
	for i, d := range disks {
		r.Host.Disks = append(r.Host.Disks, hostdisk.Disk{Name: "sd" + string(rune('a'+i)), Disk: d})
	}
	r.Node, err = r.NewNode(r.t, config)
	return err
}

// use starts a VM, and has it write a byte to the middle of its disk.
func (r *rack) use(vm string, b byte) error {
	v, err := r.VMs.Find(vm)
	require.NoError(r.t, err)
	if err := v.Start(); err != nil {
		return err
	}
	require.NoError(r.t, block.WriteAt(v.Backends().Disk(0), append(make([]byte, 511), b), 3*mib))
	return v.Stop()
}

func (r *rack) written(d *hostDisk) byte {
	p := make([]byte, 512)
	require.NoError(r.t, block.ReadAt(d, p, 3*mib))
	return p[511]
}

// withKeys gives the bundles the keys of a node.
func (r *rack) withKeys() *rack {
	text, err := os.ReadFile("../api/keys/testdata/ringo-1.keys")
	require.NoError(r.t, err)
	r.Files = []bundle.File{{Name: bundle.KeysName, Data: text}}
	return r
}

const enumerated = `
node: {state: sdd}
pools: [{name: main, device: sdc}]
vms: [{name: web, memory: 8M, kernel: talk, disks: [{device: sdb}]}]
`

const added = "{name: added, memory: 8M, kernel: talk}"

// install gives the node a pool and a VM that only its settings have.
func (r *rack) install(disks ...*hostDisk) {
	require.NoError(r.t, pool.Create(disks[2], 0))
	require.NoError(r.t, r.boot(enumerated, disks...))
	require.NoError(r.t, r.Editor.Define("added", []byte(added), ""))
	require.NoError(r.t, r.use("web", 1))
}

func TestNamesKeepTheirDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t).withKeys()
		spare, web, main, kept := newDisk("spare"), newDisk("web"), newDisk("main"), newDisk("kept")
		r.install(spare, web, main, kept)
		for i, disks := range [][]*hostDisk{{web, main, kept}, {newDisk("new"), spare, web, main, kept}, {kept, main, web, spare}} {
			require.NoError(t, r.boot(enumerated+strings.Repeat("# another bundle\n", i), disks...))
			require.Len(t, r.VMs.List(), 2)
			require.NoError(t, r.use("web", byte(10+i)))
			require.EqualValues(t, 10+i, r.written(web))
			require.Contains(t, r.Devices(), hostdisk.Device{Name: "sdc", Stable: []string{"serial-main"}, Info: main.Info(), User: "pool main"})
		}
	})
}

func TestReplacedDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		spare, main, kept, next := newDisk("spare"), newDisk("main"), newDisk("kept"), newDisk("next")
		r.install(spare, newDisk("web"), main, kept)
		require.NoError(t, r.boot(enumerated, spare, next, main, kept))
		require.Regexp(t, `sdb was the disk serial-web.*ringo.yaml.*sde \(serial-next\)`, r.use("web", 2).Error())
		require.NoError(t, r.Editor.Define("web", []byte("{name: web, memory: 8M, kernel: talk, disks: [{device: sde}]}"), store.Any))
		require.NoError(t, r.use("web", 2))
		require.NoError(t, r.boot(enumerated, spare, next, main, kept))
		require.NoError(t, r.use("web", 3))
		require.EqualValues(t, 3, r.written(next))
	})
}

func TestDisksThatAreAlike(t *testing.T) {
	for _, serial := range []string{"", "twin"} {
		synctest.Test(t, func(t *testing.T) {
			r := newRack(t)
			spare, web, main, kept := newDisk(serial), newDisk(serial), newDisk(serial), newDisk(serial)
			r.install(spare, web, main, kept)
			require.NoError(t, r.boot(enumerated, spare, web, main, kept))
			require.NoError(t, r.use("web", 2))

			require.NoError(t, r.boot(enumerated, web, main, kept), "the pool is found by its header")
			require.Len(t, r.VMs.List(), 2, "so are the settings")
			require.ErrorContains(t, r.use("web", 3), "cannot be told from others")

			require.NoError(t, r.boot(enumerated, spare, main, web, kept))
			require.ErrorContains(t, r.use("web", 3), "pool main has sdb")
		})
	}
}

func TestNoVMGetsAPoolOrSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ofPool, ofSettings, divided := newDisk(""), newDisk(""), newDisk("")
		require.NoError(t, pool.Create(ofPool, 0))
		_, err := state.Create(ofSettings)
		require.NoError(t, err)
		p := part.Partition{Number: 1, Type: part.LinuxData, ID: part.NewGUID(), Start: mib, Size: 6 * mib}
		require.NoError(t, part.Write(divided, &part.Table{ID: part.NewGUID(), Partitions: []part.Partition{p}}))
		inner, err := p.Open(divided)
		require.NoError(t, err)
		require.NoError(t, pool.Create(inner, 0))
		r := newRack(t)
		for d, want := range map[*hostDisk]string{ofPool: "sda holds a storage pool", ofSettings: "sda holds a node's settings", divided: "sda1 holds a storage pool"} {
			require.NoError(t, r.boot("vms: [{name: web, memory: 8M, kernel: talk, disks: [{device: sda}]}]", d))
			require.ErrorContains(t, r.use("web", 1), want)
		}
		err = r.boot("pools: [{name: main, device: sdb}]", ofPool)
		require.ErrorContains(t, err, "sda holds a pool that is not in use")
	})
}

// TestHeadersOfAGuest: they neither lock the guest out nor pass for the node's.
func TestHeadersOfAGuest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t).withKeys()
		spare, web, main, kept := newDisk("spare"), newDisk("web"), newDisk("main"), newDisk("kept")
		r.install(spare, web, main, kept)

		require.NoError(t, pool.Create(web, 0))
		require.ErrorContains(t, r.boot(enumerated, spare, kept, web), "sdc was the disk serial-main")
		require.NoError(t, r.use("web", 2))

		// The settings of a node that has the same ringo.yaml, and no keys.
		other, forged := newRack(t), newDisk("")
		other.install(newDisk("1"), newDisk("2"), newDisk("3"), forged)
		require.NoError(t, other.Editor.Delete("web", store.Any))
		web.Disk = forged.Disk
		require.NoError(t, r.boot(enumerated, spare, main, kept, web))
		require.NoError(t, r.use("web", 3))
		require.NoError(t, r.boot(enumerated, spare, web, main, newDisk("blank")))
		require.Contains(t, strings.Join(logged(r.Node), "\n"), "sdb (serial-web) holds settings that may be this node's")
		_, err := r.VMs.Find("added")
		require.ErrorIs(t, err, errdefs.ErrNoVM)
	})
}

func TestSettingsOfAnyLengthAreNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &hostDisk{Disk: ram.NewBytes(make([]byte, 40*mib), false)}
		h := make([]byte, 512)
		copy(h, "RINGOSET")
		h[12], h[16] = 1, 1
		binary.LittleEndian.PutUint64(h[24:], 19*mib)
		binary.LittleEndian.PutUint32(h[8:], crc32.Checksum(h[12:], crc32.MakeTable(crc32.Castagnoli)))
		require.NoError(t, block.WriteAt(d, h, 0))
		r := newRack(t)
		require.NoError(t, r.boot("node: {state: sda}", d))
		require.Contains(t, strings.Join(logged(r.Node), "\n"), "their header announces")
	})
}

// TestSettingsFormat1: the first settings load, and what is stored then has their keys.
func TestSettingsFormat1(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		golden, err := os.ReadFile("testdata/settings-1.yaml")
		require.NoError(t, err)
		var before, after struct {
			Format       int
			Bundle, Node string
		}
		require.NoError(t, yaml.Load(golden, &before))
		d := newDisk("kept")
		s, err := state.Create(d)
		require.NoError(t, err)
		require.NoError(t, s.Save(golden))

		r := newRack(t)
		require.NoError(t, r.boot(before.Bundle, d))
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

// clone copies a disk's content to one with another serial number.
func (r *rack) clone(d *hostDisk, serial string) *hostDisk {
	all := make([]byte, d.Info().Size)
	require.NoError(r.t, block.ReadAt(d, all, 0))
	return &hostDisk{ram.NewBytes(all, false), serial}
}

func TestOldCopyOfTheSettings(t *testing.T) {
	for _, serial := range []string{"copy", "kept", ""} {
		synctest.Test(t, func(t *testing.T) {
			r := newRack(t)
			spare, web, main, kept := newDisk("spare"), newDisk("web"), newDisk("main"), newDisk("kept")
			r.install(spare, web, main, kept)
			old := r.clone(kept, serial)
			require.NoError(t, r.Editor.Delete("added", store.Any))
			for _, disks := range [][]*hostDisk{{spare, web, main, old, kept}, {old, kept, web, main}, {spare, web, main, kept, old}} {
				require.NoError(t, r.boot(enumerated, disks...))
				require.Len(t, r.VMs.List(), 1)
				require.NoError(t, r.use("web", 2))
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
			r, kept, web, db := newRack(t), newDisk("kept"), newDisk("web"), newDisk("db")
			require.NoError(t, block.WriteAt(web, []byte(strings.Repeat("x", 512)), 0))
			require.NoError(t, r.boot(config, kept, web, db))
			require.NoError(t, r.use("db", 1))

			require.NoError(t, r.boot(config, web, db))
			require.ErrorContains(t, r.use("web", 2), "stable name")
			require.EqualValues(t, 1, r.written(db))
			require.NoError(t, r.use("db", 3))

			require.NoError(t, r.boot(config, kept, web, db), "it was only late")
			require.NoError(t, r.use("web", 2))
		})
	}
}

func TestGuestKeepsItsDiskUnderAnotherName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		disks := []*hostDisk{newDisk("spare"), newDisk("web"), newDisk("main"), newDisk("kept")}
		r.install(disks...)
		require.NoError(t, pool.Create(disks[1], 0))
		require.NoError(t, r.boot(strings.Replace(enumerated, "sdb", "serial-web", 1), disks...))
		require.NoError(t, r.use("web", 2))
		require.NoError(t, r.Editor.Define("web", []byte("{name: web, memory: 8M, kernel: talk, disks: [{device: sdb}]}"), store.Any))
		require.NoError(t, r.use("web", 3))
	})
}

// TestNoAutostartWithoutSettingsAndPool: a VM of the bundle may be the cluster's by now.
func TestNoAutostartWithoutSettingsAndPool(t *testing.T) {
	for device, want := range map[string]hv.State{"sda": hv.StateRunning, "serial-dead": hv.StateCreated} {
		synctest.Test(t, func(t *testing.T) {
			n, _ := nodetest.NewMachine(t, 64*mib).NewNode(t, "node: {state: serial-gone}\npools: [{name: main, device: "+device+"}]\n"+
				"vms: [{name: web, memory: 8M, kernel: talk}]\n")
			n.Autostart()
			require.Equal(t, want, n.VMs.List()[0].Status().State, "with the pool on %s", device)
			require.NoError(t, n.Close())
		})
	}
}
