package server_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/testkit/tier"
)

// Without quorum no volume can be released. The wait for that must not grow with a VM's disks and CDs.
func TestNodeWithoutQuorumStopsAVMWithManyDisks(t *testing.T) {
	tier.Long(t)
	onRack(t, func(t *testing.T, r *rack) {
		ctx, d := t.Context(), v1.Definition{Name: "db", Machine: "ringo-4", Memory: 16 * mib, Kernel: "talk"}
		for i := range 4 {
			name := fmt.Sprint("tank/db", i)
			require.NoError(t, r.a.Volumes().CreateWith(ctx, v1.NewVolume{Name: name, Size: mib}))
			d.Disks = append(d.Disks, v1.DefinedDisk{Volume: name})
		}
		for _, name := range []string{"tank/installer", "tank/drivers"} {
			r.upload(r.a, name)
			d.CDROMs = append(d.CDROMs, v1.DefinedCDROM{Volume: name})
		}
		_, err := r.a.VMs().Create(ctx, d)
		require.NoError(t, err)
		require.NoError(t, r.a.VMs().Protect(ctx, "db", client.Any, v1.Protect{Nodes: "a"}))
		r.act("start")
		eventually(t, "it runs", func() bool {
			v, _ := r.a.VMs().Get(ctx, "db")
			return v.State == v1.StateRunning
		})
		r.Nodes[1].Fail()
		r.Nodes[2].Fail()
		require.NoError(t, r.Nodes[0].Node.VMs.Close())
	}, "east/1")
}
