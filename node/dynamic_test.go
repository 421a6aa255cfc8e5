package node_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node/admission"
	"ringo/node/health"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/pool"
	"ringo/storage/ram"
)

const overcommitted = `node: {swap: {device: sdb}}
vms:
- {name: a, kernel: talk, memory: 256M, memory-min: 64M}
- {name: b, kernel: talk, memory: 256M, memory-min: 64M}
- name: c
  kernel: talk
  memory: 256M
  memory-min: 64M
`

func TestDynamicVMsAreAdmittedBySwap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.NewMachine(t, 200*mib)
		swap, err := ram.NewSparse(514*mib, nil, m.Arena)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, swap.Close()) })
		m.Host.Disks = append(m.Host.Disks, hostdisk.Disk{Name: "sdb", Driver: "ram", Disk: swap})
		m.Host.RandomEviction = true
		n, err := m.NewNode(t, overcommitted)
		require.NoError(t, err)
		vms := n.VMs.List()
		require.NoError(t, vms[0].Start())
		require.NoError(t, vms[1].Start())
		require.EqualValues(t, 72*mib, n.Memory.Usage().Free)

		err = vms[2].Start()
		require.ErrorIs(t, err, admission.ErrNoMemory)
		require.ErrorContains(t, err, "ringo.yaml:7: vms[2].memory")
		require.ErrorContains(t, err, "add 256 MiB to node.swap")
		require.ErrorIs(t, n.VMs.Fits(vms[2].Definition()), admission.ErrNoMemory)

		time.Sleep(time.Minute)
		s, on := vms[0].Memory().Dynamic()
		require.True(t, on)
		require.NotZero(t, s.Swapped)
		require.NoError(t, vms[0].Shutdown())
		time.Sleep(10 * time.Second) // its guest gets its pages back, and powers off
		_, on = vms[0].Memory().Dynamic()
		require.False(t, on)
		require.NoError(t, vms[2].Start())
	})
}

func TestSwapThatIsNotBlankIsAProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, data := nodetest.NewMachine(t, 200*mib), make([]byte, 8*mib)
		data[70000] = 1
		m.Host.Disks = append(m.Host.Disks, hostdisk.Disk{Name: "sdb", Driver: "ram", Disk: ram.NewBytes(data, false)})
		n, err := m.NewNode(t, overcommitted)
		require.NoError(t, err)
		require.ErrorContains(t, n.VMs.List()[0].Start(), "because node.swap: device sdb cannot be used: it is not blank")
		require.Equal(t, health.Swap, n.Problems()[0].Kind)
		require.ErrorIs(t, n.WipeDisk("sdb"), hostdisk.ErrNothingToWipe)

		copy(data, "RINGOSWAP1\nanother")
		time.Sleep(time.Minute)
		synctest.Wait() // the node holds the disk while it tries it again
		require.Contains(t, n.Problems()[0].Text, `the swap of node "another"`)
		require.NoError(t, n.WipeDisk("sdb"))
		time.Sleep(time.Minute)
		require.Empty(t, n.Problems())
		require.ErrorContains(t, n.WipeDisk("sdb"), "swap")
	})
}

func TestRefusalForLackOfSwapSaysHowToFreeItsDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, disk := nodetest.NewMachine(t, 200*mib), nodetest.NewDisk("old")
		require.NoError(t, pool.Create(disk, 0))
		m.Host.Disks = append(m.Host.Disks, hostdisk.Disk{Name: "sdb", Driver: "ram", Disk: disk})
		n, err := m.NewNode(t, overcommitted)
		require.NoError(t, err)
		require.ErrorContains(t, n.VMs.List()[0].Start(), "ringoctl disk wipe sdb")
	})
}
