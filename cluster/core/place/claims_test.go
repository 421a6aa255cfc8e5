package place

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/cpuclaim"
)

func nodesWithCPUs(small, large int) []*Node {
	return []*Node{
		{Name: "small", Memory: 1 << 30, CPUs: 64, Reserves: small},
		{Name: "large", Memory: 1 << 20, CPUs: 1, Reserves: large},
	}
}

// The small node is the better one in all other respects.
func TestClaimsOnCPUsLimitTheChoice(t *testing.T) {
	pinned := func(name string, cpu, percent int) *VM {
		return &VM{Name: name, Memory: 1 << 10, CPUs: 1, Claim: cpuclaim.Of(percent, cpu+1, map[int]int{cpu: percent})}
	}
	require.Equal(t, map[string]string{"a": "large"}, Choose(nodesWithCPUs(2, 8), []*VM{pinned("a", 5, 0)}))
	require.Empty(t, Choose(nodesWithCPUs(2, 4), []*VM{pinned("a", 5, 0)}))
	require.Equal(t, map[string]string{"a": "small", "b": "large"},
		Choose(nodesWithCPUs(2, 8), []*VM{pinned("a", 1, 60), pinned("b", 1, 60), pinned("c", 1, 60)}))
}

func TestAShortfallNamesTheLackOfCPUs(t *testing.T) {
	nodes := nodesWithCPUs(1, 8)
	v := &VM{Name: "db", Memory: 1 << 10, Last: "large", Claim: cpuclaim.Claim{Percent: 100}}
	nodes[1].Add(v)
	short := Shortfalls(nodes, []*VM{v}, nil)
	require.Len(t, short, 1)
	require.Equal(t, "reserves 100 % of one CPU, and small has 80 % of 80 % left to reserve", short[0].LackOfCPUs)
}
