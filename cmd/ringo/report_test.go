package main

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/drivers/watchdog"
	"ringo/network/ether"
)

func TestMakerOf(t *testing.T) {
	require.Equal(t, "52:54:00:...", oui(ether.MAC{0x52, 0x54, 0, 0xAA, 0xBB, 0xCC}))
}

func TestMilliseconds(t *testing.T) {
	const hz, year = 3_000_000_000, 365 * 24 * 3600
	require.EqualValues(t, year*1000, milliseconds(year*hz, hz))
}

func TestFailures(t *testing.T) {
	r := &report{machine: &hardware{noWatchdog: watchdog.ErrNone}}
	require.Empty(t, r.failures())
	r = &report{
		problems: []error{errors.New("option x")}, why: errors.New("it is off"), refused: true,
		silent:  errors.Join(nil, errors.Join(errors.New("a"), errors.New("b")), fmt.Errorf("driver c: %w", errors.New("d"))),
		machine: &hardware{noWatchdog: errors.New("watchdog timer: broken")},
	}
	require.Equal(t, []string{
		"option x", "VMs cannot run: it is off", "a", "b", "driver c: d", "the bundle is refused; the log has the reason", "watchdog timer: broken",
	}, r.failures())
}

func TestOptionsReport(t *testing.T) {
	for _, words := range [][]string{{"report"}, {"ringo", "report"}, {"attach=no", "report"}} {
		opt, problems := parseOptions(words)
		require.Empty(t, problems)
		require.True(t, opt.report)
	}
}

// TestReportOptions: what boot loaders write on the command line may have a password in it.
func TestReportOptions(t *testing.T) {
	words := []string{
		"https://ann:secret@10.0.0.1/node7/ringo?key=secret", "initrd=tftp://secret/node7", "BOOT_IMAGE=(http,secret)/ringo",
		"console=com2", "without=ept,secrets", "token=secret", "https://secret", "report",
	}
	require.Equal(t, []string{"...", "initrd", "BOOT_IMAGE", "console=com2", "without=ept,secrets", "token", "...", "report"}, publicOptions(words))
	_, problems := parseOptions(slices.Delete(words, 4, 5))
	require.Len(t, problems, 2)
	require.NotContains(t, errors.Join(problems...).Error(), "secret")
}
