package node_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/node/nodetest"
)

func TestDiskOfAStoppedVMIsListedAsItsOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := nodetest.NewRack(t)
		require.NoError(t, r.Boot("vms: [{name: web, memory: 8M, kernel: talk, disks: [{device: serial-b}]}]", nodetest.NewDisk("a"), nodetest.NewDisk("b")))
		all := r.Devices()
		require.Equal(t, []string{"", "VM web"}, []string{all[0].User, all[1].User})
	})
}
