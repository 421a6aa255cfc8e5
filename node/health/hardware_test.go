package health

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestHardwareErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h HardwareErrors
		for range 30 { // 8 in a day
			h.Corrected("DIMM_A1")
			require.Empty(t, h.Problems())
			time.Sleep(3 * time.Hour)
		}
		for range 3 {
			h.Corrected("DIMM_B2")
		}
		require.Equal(t, Warning, h.Problems()[0].Severity)
		require.Contains(t, h.Problems()[0].Text, "DIMM_B2")
		h.Uncorrected("bank 1")
		require.Equal(t, []Problem{Criticalf(MachineCheck, "", "the machine has had an uncorrected error: bank 1")}, h.Problems())
		time.Sleep(errorTime)
		require.Empty(t, h.Problems())
	})
}
