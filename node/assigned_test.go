package node_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestDiskOfAStoppedVMIsListedAsItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		require.NoError(t, r.boot("vms: [{name: web, memory: 8M, kernel: talk, disks: [{device: serial-b}]}]", newDisk("a"), newDisk("b")))
		all := r.Devices()
		require.Equal(t, []string{"", "VM web"}, []string{all[0].User, all[1].User})
	})
}
