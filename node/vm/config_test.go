package vm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/memory"
)

func TestCapIsDividedWithoutRounding(t *testing.T) {
	for vcpus := 1; vcpus <= bundle.MaxVCPUs; vcpus++ {
		for _, percent := range []int{0, 1, 10, 65, 100, 101, 100 * vcpus, 200*vcpus - 1} {
			c := cpusOf(&bundle.VM{VCPUs: vcpus, CPUCap: percent})
			require.EqualValues(t, percent, c.CapPercent*c.Count+c.CapRemainder, "%d vCPUs", vcpus)
		}
		require.Zero(t, cpusOf(&bundle.VM{VCPUs: vcpus, CPUCap: 200 * vcpus}).CapPercent)
	}
}

func TestAdmissionCoversNesting(t *testing.T) {
	for _, most := range []uint64{64 << 20, 254 << 20, 1 << 40} {
		d := &bundle.VM{Machine: "ringo-4", Memory: 64 << 20, MemoryMax: most, VCPUs: 1, VCPUsMax: 48}
		least := needOf(d).Device + memory.ShadowBudget(most) + 48*64<<10
		d.Nested = true
		require.GreaterOrEqual(t, needOf(d).Device, least)
		require.Less(t, needOf(d).Device, least+2<<20)
	}
}
