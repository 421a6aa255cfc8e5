package facts_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/facts"
)

func TestPool(t *testing.T) {
	text := "\n"
	w := facts.Writer{Row: func(label, s string) { text += label + " | " + s + "\n" }, Size: func(n uint64) string { return fmt.Sprint(n) }}
	w.Pool(&v1.PoolDetails{
		Name: "tank", Size: 90, Free: 40, Volumes: 3, Cluster: true, Copies: 2, DegradedVolumes: 3, Slab: 10,
		LUNs: []v1.PoolLUN{{Name: "array/1", Site: "east", Size: 90, Free: 50, Routes: []v1.Route{
			{Node: "a", State: v1.RouteRedirected, Via: "b", Reason: "no path", Paths: []v1.Path{{Portal: "p:1", State: "down"}}},
			{Node: "b", State: v1.RouteDirect, Outdated: true},
			{Node: "c", State: v1.RouteNone},
		}}},
		Degraded: []v1.VolumeDetails{{
			Name: "tank/x", Copies: 2, CurrentCopies: 1,
			Legs: []v1.Copy{{LUNs: []string{"array/1"}, Site: "east", State: "current"}, {LUNs: []string{"b:sdb", "b:sdc"}, State: v1.CopyResyncing, Total: 8, Left: 2}},
		}},
	})
	require.Equal(t, `
name | tank
size | 90, 40 free
volumes | 3
copies | 2
slab | 10
LUN array/1 | 90, 50 free, site east
  from a | via b: no path; paths: p:1 down
  from b | direct (outdated: the node does not answer)
  from c | none
degraded tank/x | 1/2 copies are current
  copy on array/1 | current, site east
  copy on b:sdb,b:sdc | resyncing 75%, 2 left
degraded | 2 more; volume list has all
`, text)
}
