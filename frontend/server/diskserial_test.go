package server_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
)

func TestNewDisksOfAVMWithALongNameHaveTheirOwnSerialNumbers(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		const name = "accounting-database"
		s := install(t).Add("a")
		s.AddISO("x", "x") // for its pool
		require.NoError(t, s.Node.Editor.Define(name, []byte("{name: "+name+", memory: 8M, kernel: talk}"), ""))
		vms := s.As("ann").VMs()
		_, err := vms.Patch(t.Context(), name, client.Any, v1.VMPatch{NewDisks: []v1.NewDisk{{Size: 1 << 20}, {Size: 1 << 20}}})
		require.NoError(t, err)
		v, err := vms.Get(t.Context(), name)
		require.NoError(t, err)
		require.Equal(t, []string{"nting-database-disk0", "nting-database-disk1"}, []string{v.Latest().Disks[0].Serial, v.Latest().Disks[1].Serial})
	})
}
