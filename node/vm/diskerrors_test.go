package vm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
)

func TestWhichDriversTimeOut(t *testing.T) {
	for bus, want := range map[bundle.DiskBus]bool{"": false, bundle.BusVirtio: false, bundle.BusNVMe: true, bundle.BusSATA: true} {
		require.Equal(t, want, timesOut(&bundle.VM{}, &bundle.Disk{Bus: bus}), bus)
		require.True(t, timesOut(&bundle.VM{OS: bundle.OSWindows}, &bundle.Disk{Bus: bus}), bus)
	}
}
