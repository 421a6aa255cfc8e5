package node_test

import (
	"bytes"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/advice"
	"ringo/node/errdefs"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/part"
	"ringo/storage/pool"
	"ringo/storage/state"
)

const onSda = "vms: [{name: web, memory: 8M, kernel: talk, disks: [{device: sda}]}]"

func TestWipedDiskCanBeUsed(t *testing.T) {
	for _, fill := range []func(block.Disk) error{
		func(d block.Disk) error { return pool.Create(d, 0) },
		func(d block.Disk) error {
			s, err := state.Create(d)
			if err == nil {
				err = s.Save([]byte("in the second slot"))
			}
			return err
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, d := nodetest.NewRack(t), nodetest.NewDisk("old")
			require.NoError(t, fill(d))
			require.NoError(t, r.Boot(onSda, d))
			require.Contains(t, advice.Text(r.Use("web", 1)), "ringoctl disk wipe sda")
			require.NoError(t, r.WipeDisk("serial-old"))
			require.NoError(t, r.Use("web", 1))

			require.NoError(t, r.Boot("node: {state: sda}\n"+nodetest.OneVM, d))
			require.NoError(t, r.Editor.Define("added", []byte(nodetest.Added), ""), "it counts as empty")
		})
	}
}

func TestWipeLeavesOtherData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data := bytes.Repeat([]byte("data"), 1024)
		holds := func(d block.Disk, at uint64) bool {
			p := make([]byte, len(data))
			require.NoError(t, block.ReadAt(d, p, at))
			return bytes.Equal(p, data)
		}
		r, reused := nodetest.NewRack(t), nodetest.NewDisk("reused")
		require.NoError(t, pool.Create(reused, 0))
		require.NoError(t, block.WriteAt(reused, data, 0)) // only the second header is left
		require.NoError(t, r.Boot(onSda, reused))
		require.NoError(t, r.WipeDisk("sda"))
		require.NoError(t, r.Use("web", 1))
		require.True(t, holds(reused, 0))

		divided := nodetest.NewDisk("divided")
		parts := []part.Partition{
			{Number: 1, Type: part.LinuxData, ID: part.NewGUID(), Start: mib / 2, Size: mib / 2},
			{Number: 2, Type: part.LinuxData, ID: part.NewGUID(), Start: mib, Size: 6 * mib},
		}
		require.NoError(t, part.Write(divided, &part.Table{ID: part.NewGUID(), Partitions: parts}))
		require.NoError(t, block.WriteAt(divided, data, parts[0].Start))
		inner, err := parts[1].Open(divided)
		require.NoError(t, err)
		require.NoError(t, pool.Create(inner, 0))
		require.NoError(t, r.Boot(onSda, divided))
		require.ErrorIs(t, r.WipeDisk("sda1"), hostdisk.ErrNothingToWipe)
		require.NoError(t, r.WipeDisk("sda"))
		require.NoError(t, r.Use("web", 1))
		require.True(t, holds(divided, parts[0].Start))
		require.Len(t, r.Devices(), 3)
	})
}

func TestWipeRefusesDisksInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := nodetest.NewRack(t)
		disks := []*nodetest.Disk{nodetest.NewDisk("spare"), nodetest.NewDisk("web"), nodetest.NewDisk("main"), nodetest.NewDisk("kept")}
		r.Install(disks...)
		require.NoError(t, pool.Create(disks[1], 0)) // the guest has done that
		refused := func(name, user string) {
			err := r.WipeDisk(name)
			require.ErrorIs(t, err, errdefs.ErrInUse)
			require.ErrorContains(t, err, user)
		}
		refused("sdb", "VM web")
		refused("serial-main", "pool main")
		refused("sdd", "the node's settings")

		breakJournal(t, disks[2])
		require.ErrorContains(t, r.Boot(nodetest.Enumerated, disks...), "pool main")
		refused("sdc", "pool main")
	})
}

// TestWipeKeepsALaterPartitionTable: a tool that keeps the boot code keeps the start of a pool's header.
func TestWipeKeepsALaterPartitionTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, d := nodetest.NewRack(t), nodetest.NewDisk("divided")
		require.NoError(t, pool.Create(d, 0))
		before := make([]byte, 8*mib)
		require.NoError(t, block.ReadAt(d, before, 0))
		code := bytes.Clone(before[:440])
		p := part.Partition{Number: 1, Type: part.LinuxData, ID: part.NewGUID(), Start: mib / 2, Size: 7 * mib}
		require.NoError(t, part.Write(d, &part.Table{ID: part.NewGUID(), Partitions: []part.Partition{p}}))
		require.NoError(t, block.WriteAt(d, bytes.Repeat([]byte("data"), int(p.Size/4)), p.Start))
		require.NoError(t, block.ReadAt(d, before, 0))
		copy(before, code)
		require.NoError(t, block.WriteAt(d, before[:512], 0))

		require.NoError(t, r.Boot(onSda, d))
		require.Contains(t, advice.Text(r.Use("web", 1)), "ringoctl disk wipe sda")
		require.NoError(t, r.WipeDisk("sda"))
		after := make([]byte, len(before))
		require.NoError(t, block.ReadAt(d, after, 0))
		require.True(t, bytes.Equal(before[len(code):], after[len(code):]), "more than the header was erased")
		require.NoError(t, r.Use("web", 1))
	})
}

// TestWipeRefusesASecondPath: a disk with two ports appears twice, with one serial number.
func TestWipeRefusesASecondPath(t *testing.T) {
	for _, c := range []struct {
		config, user string
	}{
		{"pools: [{name: main, device: sda}]", "pool main"},
		{"pools: [{name: main, device: serial-twin}]", "pool main"}, // ambiguous, so it is not open
		{"node: {state: sda}\n" + nodetest.OneVM, "the node's settings"},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, d, other := nodetest.NewRack(t), nodetest.NewDisk("twin"), nodetest.NewDisk("twin")
			if c.user == "pool main" {
				require.NoError(t, pool.Create(d, 0))
			} else {
				_, err := state.Create(d)
				require.NoError(t, err)
			}
			require.NoError(t, pool.Create(other, 0))
			ambiguous := r.Boot(c.config, d, d, other) != nil
			err := r.WipeDisk("sdb")
			require.ErrorIs(t, err, errdefs.ErrInUse, c.config)
			require.ErrorContains(t, err, c.user)
			if !ambiguous {
				require.NoError(t, r.WipeDisk("sdc"), "it has the same serial number, but other content")
			}
		})
	}
}

// The VM's status and the alert of a failed autostart show StartFailure, which restates the error without its line.
func TestStartFailureKeepsItsRemedy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, d := nodetest.NewRack(t), nodetest.NewDisk("old")
		require.NoError(t, pool.Create(d, 0))
		require.NoError(t, r.Boot(onSda, d))
		v, err := r.VMs.Find("web")
		require.NoError(t, err)
		require.Error(t, v.Start())
		require.Contains(t, advice.Text(v.StartFailure()), "ringoctl disk wipe sda")
	})
}
