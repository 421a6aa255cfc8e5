package nucleus

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReportOption(t *testing.T) {
	for line, want := range map[string]bool{"": false, "report": true, "panic=halt report": true, "reports": false, "report=1": false} {
		setCommandLine(line)
		options.report = false
		readOptions()
		require.Equal(t, want, options.report, "%q", line)
	}
	options.report = false
}

func TestFirmwareMap(t *testing.T) {
	resetBoot()
	require.Empty(t, FirmwareMap())
	bootInfo.ranges[0], bootInfo.nRanges = memRange{1 << 20, 2 << 20, e820NVS}, 1
	require.Equal(t, []FirmwareRange{{Range{1 << 20, 2 << 20}, e820NVS}}, FirmwareMap())
}

func TestNamedCPUs(t *testing.T) {
	resetACPI(t)
	require.Equal(t, 1, NamedCPUs(), "the one that runs this")
	addCPU(7, 1)
	addCPU(8, 0) // is not there
	require.Equal(t, 2, NamedCPUs())
}

func TestNamesOfTimeSources(t *testing.T) {
	for want, s := range map[string]timeSource{
		"CPUID": {}, "HPET": {hz: 1, regs: 8}, "ACPI timer": {hz: 1, port: 8}, "PIT": {hz: 1, down: true},
	} {
		require.Equal(t, want, s.name())
	}
}
