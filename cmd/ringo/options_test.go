package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOptions(t *testing.T) {
	opt, problems := parseOptions([]string{"panic=reboot", "mitigations=off", "attach=no", "BOOT_IMAGE=/ringo"})
	require.Empty(t, problems)
	require.Equal(t, options{power: "balanced", powerButton: true, nested: true, mitigations: "off", attach: false, iommu: true, watchdog: watchdogLimit}, opt)
	opt, problems = parseOptions([]string{"BOOT_IMAGE=/boot/ringo_b"})
	require.Empty(t, problems)
	require.Equal(t, "b", opt.slot)
}

func TestOptionsWithName(t *testing.T) {
	for _, name := range []string{`FS0:\EFI\Ringo.EFI`, "ringo"} {
		opt, problems := parseOptions([]string{name, "attach=no"})
		require.Empty(t, problems)
		require.False(t, opt.attach)
	}
	opt, problems := parseOptions([]string{"metrics", "ringo"})
	require.Len(t, problems, 1)
	require.True(t, opt.metrics)
}

func TestOptionsDefaults(t *testing.T) {
	opt, problems := parseOptions(nil)
	require.Empty(t, problems)
	require.Equal(t, options{power: "balanced", powerButton: true, nested: true, mitigations: "auto", attach: true, iommu: true, watchdog: watchdogLimit}, opt)
}

func TestOptionsIOMMU(t *testing.T) {
	opt, problems := parseOptions([]string{"iommu=off"})
	require.Empty(t, problems)
	require.False(t, opt.iommu)
	opt, problems = parseOptions([]string{"iommu=pt"})
	require.Len(t, problems, 1)
	require.ErrorContains(t, problems[0], "iommu=pt: iommu takes on or off")
	require.True(t, opt.iommu)
}

func TestOptionsUnknown(t *testing.T) {
	opt, problems := parseOptions([]string{"atach=no", "attach=maybe", "console=ttyS0", "console=COM2"})
	require.Len(t, problems, 3)
	require.ErrorContains(t, problems[2], "console=ttyS0: console takes com1, com2")
	require.ErrorContains(t, problems[0], "option atach is not known")
	require.ErrorContains(t, problems[1], "yes or no")
	require.True(t, opt.attach)
}

func TestOptionsWithout(t *testing.T) {
	opt, problems := parseOptions([]string{"without=ept,unrestricted-guest"})
	require.Empty(t, problems)
	require.Equal(t, []string{"enable EPT", "unrestricted guest"}, opt.without)
	opt, problems = parseOptions([]string{"without=ept,warp-drive"})
	require.Len(t, problems, 1)
	require.ErrorContains(t, problems[0], `"warp-drive"; there are`)
	require.Empty(t, opt.without)
}

func TestOptionsWith(t *testing.T) {
	opt, problems := parseOptions([]string{"with=posted-interrupts"})
	require.Empty(t, problems)
	require.Equal(t, []string{"process posted interrupts"}, opt.with)
	opt, problems = parseOptions([]string{"with=ept"})
	require.Len(t, problems, 1)
	require.ErrorContains(t, problems[0], `"ept"; there are posted-interrupts`)
	require.Empty(t, opt.with)
}

func TestOptionsWatchdog(t *testing.T) {
	opt, problems := parseOptions([]string{"watchdog=off"})
	require.Empty(t, problems)
	require.Zero(t, opt.watchdog)
	opt, problems = parseOptions([]string{"watchdog=90"})
	require.Empty(t, problems)
	require.Equal(t, 90*time.Second, opt.watchdog)
	for _, bad := range []string{"", "1", "601", "60s", "99999999999999999999"} {
		opt, problems = parseOptions([]string{"watchdog=" + bad})
		require.Len(t, problems, 1)
		require.ErrorContains(t, problems[0], "watchdog takes off, or 3 to 600 seconds")
		require.Equal(t, watchdogLimit, opt.watchdog)
	}
}

func TestHowAStartEnded(t *testing.T) {
	require.Equal(t, "it broke", describeCrash("it broke", false))
	require.Contains(t, describeCrash("", false), "there is no report")
	require.Contains(t, describeCrash("", true), "the watchdog has reset it, because")
	require.Equal(t, "the watchdog has reset it after this: it broke", describeCrash("it broke", true))
}

func TestPowerOptions(t *testing.T) {
	opt, problems := parseOptions([]string{"power=performance", "power-button=off", "x2apic=off"})
	require.Empty(t, problems)
	require.EqualValues(t, "performance", opt.power)
	require.False(t, opt.powerButton)
	opt, problems = parseOptions([]string{"power=max", "power-button=no", "x2apic=1"})
	require.Len(t, problems, 3)
	require.EqualError(t, problems[1], "option power-button=no: power-button takes on or off")
	require.EqualValues(t, "balanced", opt.power)
	require.True(t, opt.powerButton)
}

func TestOptionsNested(t *testing.T) {
	opt, problems := parseOptions([]string{"nested=off"})
	require.Empty(t, problems)
	require.False(t, opt.nested)
}

func TestHotplugOption(t *testing.T) {
	opt, problems := parseOptions([]string{"hotplug=off"})
	require.Empty(t, problems)
	require.True(t, opt.noHotplug)
}

func TestStoredOptionsAreChecked(t *testing.T) {
	require.NoError(t, checkStoredOptions(nil))
	require.NoError(t, checkStoredOptions(strings.Fields("report smt=off mitigations=no-barrier panic=halt maxcpus=8 console=com2")))
	for word, want := range map[string]string{
		"smt=no":                   "smt takes on or off",
		"smt":                      "smt takes on or off",
		"nosmt":                    "is not known",
		"mitigations=most":         "want auto",
		"panic=10":                 "halt or reboot",
		"maxcpus=0":                "from 1 on",
		"report=off":               "takes no value",
		"selftest":                 "instead of the node",
		"GOGC=1":                   "is not known",
		"BOOT_IMAGE=/boot/ringo_b": "is not known",
	} {
		require.ErrorContains(t, checkStoredOptions([]string{word}), want, word)
	}
}
