package vm

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPerVCPU(t *testing.T) {
	for _, c := range []struct{ percent, vcpus, want int }{
		{0, 4, 0}, {50, 1, 50}, {50, 2, 25}, {1, 4, 1}, {100, 1, 0}, {150, 2, 75}, {400, 2, 0}, {101, 2, 51},
	} {
		require.EqualValues(t, c.want, perVCPU(c.percent, c.vcpus), "%+v", c)
	}
}
