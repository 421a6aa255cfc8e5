package vm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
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
