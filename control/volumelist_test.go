package control_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/control"
	"ringo/node/nodetest"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
)

// stillCluster has a catalog that never changes, and an HA VM for each volume.
type stillCluster struct{ state *catalog.State }

func (c stillCluster) State() (*catalog.State, <-chan struct{})       { return c.state, nil }
func (c stillCluster) Propose(context.Context, *catalog.Change) error { return catalog.ErrStale }

func (c stillCluster) VolumesOfVMs() map[string][]string {
	vms := map[string][]string{}
	for _, v := range c.state.Volumes {
		vms[v.Name] = []string{v.FullName()}
	}
	return vms
}

// BenchmarkVolumeList shows that the time for each volume does not grow with their number.
func BenchmarkVolumeList(b *testing.B) {
	for _, count := range []int{1000, 8000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			c := stillCluster{catalog.New()}
			c.state.Pools["tank"] = &catalog.Pool{ID: 1, Name: "tank", Copies: 1}
			for i := range count {
				id := catalog.ID(i + 1)
				c.state.Volumes[id] = &catalog.Volume{
					ID: id, Pool: "tank", Name: fmt.Sprint("vm", i), Copies: 1, Legs: []catalog.Leg{{State: catalog.Current}},
				}
			}
			n, err := nodetest.NewMachine(b, 8<<20).NewNode(b, "node: {name: a}")
			require.NoError(b, err)
			pools := clusterpool.NewManager(clusterpool.Env{Node: "a", Log: c, Infof: b.Logf, Warnf: b.Logf})
			defer pools.Close()
			n.Pools.SetCluster(pools)
			volumes := control.NewLocal(n).Volumes
			for b.Loop() {
				require.Equal(b, count, len(volumes.List()))
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*count), "ns/volume")
		})
	}
}
