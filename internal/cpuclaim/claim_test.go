package cpuclaim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWhatFits(t *testing.T) {
	taken := Of(90, 2, map[int]int{1: 60})
	for want, c := range map[string]Claim{
		"": Of(70, 2, map[int]int{0: 30, 1: 40}),
		"is pinned to CPU 2, and n1 has 2 CPUs for VMs, counted from 0":         Of(0, 3, nil),
		"reserves 71 % of one CPU, and n1 has 70 % of 160 % left to reserve":    Of(71, 0, nil),
		"reserves 41 % of CPU 1, and on n1 other pinned VMs reserve 60 % of it": Of(41, 2, map[int]int{1: 41}),
	} {
		_, why := c.Lack("n1", 2, taken)
		require.Equal(t, want, why)
		require.Equal(t, want == "", c.Fits(2, taken))
	}
	require.True(t, Claim{}.Fits(0, taken), "a VM without a claim fits on a node that is overbooked")
}

func TestSumsLeaveTheirPartsAlone(t *testing.T) {
	a, b := Of(10, 1, map[int]int{0: 10}), Of(20, 2, map[int]int{0: 5, 1: 15})
	require.Equal(t, Claim{30, []int{15, 15}}, a.Plus(b))
	require.Equal(t, Claim{10, []int{10, 0}}, b.Plus(a).Minus(b))
	require.Equal(t, []Claim{{10, []int{10}}, {20, []int{5, 15}}}, []Claim{a, b})
}

func TestIsWithin(t *testing.T) {
	had := Of(50, 2, map[int]int{1: 50})
	for _, c := range []Claim{{}, had, Of(50, 0, nil), Of(40, 2, map[int]int{1: 40})} {
		require.True(t, c.IsWithin(had), c)
	}
	for _, c := range []Claim{Of(51, 0, nil), Of(0, 3, nil), Of(50, 1, map[int]int{0: 50})} {
		require.False(t, c.IsWithin(had), c)
	}
}
