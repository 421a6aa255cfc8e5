package nucleus

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestHybridOrder: CPUs 0 and 2 are performance cores with the second threads 1 and 3; 4 and 5 are
// efficiency cores.
func TestHybridOrder(t *testing.T) {
	resetGuests(6)
	asCPU(t, 5)
	cores.hybrid = true
	cores.performance[0].Store(0b000101)
	cores.efficiency[0].Store(0b110000)
	defer func() { cores.hybrid = false }()
	for _, n := range []int{1, 3, 4, 5} {
		cpus[n].slow = 1
	}
	order := func(prefer uint32) (all []uint32) {
		for n := range uint32(6) {
			setIdle(n)
		}
		for n, ok := takeIdle(prefer, &noCPUs); ok; n, ok = takeIdle(prefer, &noCPUs) {
			all = append(all, n)
		}
		return all
	}
	require.Equal(t, []uint32{2, 0, 4, 5, 1, 3}, order(2))
	require.Equal(t, []uint32{0, 2, 5, 4, 1, 3}, order(5))
}
