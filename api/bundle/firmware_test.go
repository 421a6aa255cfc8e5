package bundle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func firmwareVM(t *testing.T, keys string) (*VM, error) {
	b, err := Parse(archiveOf(t, "networks: [{name: lan}]\npools: [{name: main, device: sda}]\nvms:\n- {name: a, memory: 2M, "+keys+"}\n"))
	if err != nil {
		return nil, err
	}
	return &b.VMs[0], nil
}

func TestIgnoreMSRs(t *testing.T) {
	for keys, want := range map[string][]any{
		"os: windows":                       {"ringo-3", false},
		"os: windows, machine: ringo-4":     {"ringo-4", true},
		"os: windows, ignore-msrs: false":   {"ringo-4", false},
		"firmware: bios, machine: ringo-4":  {"ringo-4", false},
		"firmware: bios, ignore-msrs: true": {"ringo-4", true},
	} {
		v, err := firmwareVM(t, keys)
		require.NoError(t, err)
		require.Equal(t, want, []any{v.Machine, v.IgnoreMSRs}, keys)
	}
	_, err := firmwareVM(t, "firmware: bios, machine: ringo-3, ignore-msrs: true")
	require.ErrorContains(t, err, "ignore-msrs: bad value: it needs machine: ringo-4")
}

func TestNested(t *testing.T) {
	v, err := firmwareVM(t, "os: windows, nested: true")
	require.NoError(t, err)
	require.Equal(t, []any{"ringo-4", true, true}, []any{v.Machine, v.Nested, v.IgnoreMSRs})
	v, err = firmwareVM(t, "os: windows, nested: false")
	require.NoError(t, err)
	require.Equal(t, "ringo-3", v.Machine)
	_, err = firmwareVM(t, "firmware: bios, machine: ringo-3, nested: true")
	require.ErrorContains(t, err, "nested: bad value: it needs machine: ringo-4")
	_, err = firmwareVM(t, "firmware: bios, nested: true, cpuid: {hide: [vmx]}")
	require.ErrorContains(t, err, "it needs vmx, which is in cpuid.hide")
}

func TestWindowsDefaults(t *testing.T) {
	v, err := firmwareVM(t, "os: windows, clock-offset: -5h, disks: [{ram: 1M}, {ram: 1M, bus: virtio}], nics: [{network: lan}], "+
		"cdroms: [{volume: main/setup}, {}], boot-order: [CDROM1, disk], uuid: 6F1C0E52-8d3b-4a7e-9c41-2b5d7e90a3f8")
	require.NoError(t, err)
	require.Equal(t, []any{"ringo-3", FirmwareUEFI, ClockLocal, -5 * time.Hour, true, BusNVMe, BusVirtio, ModelE1000e},
		[]any{v.Machine, v.Firmware, v.Clock, v.ClockOffset, v.HyperV, v.Disks[0].Bus, v.Disks[1].Bus, v.NICs[0].Model})
	require.Equal(t, []CDROM{{Volume: "main/setup"}, {}}, v.CDROMs)
	require.Equal(t, []string{"cdrom1", "disk"}, v.BootOrder)
	require.Equal(t, [16]byte([]byte("\x6f\x1c\x0e\x52\x8d\x3b\x4a\x7e\x9c\x41\x2b\x5d\x7e\x90\xa3\xf8")), v.UUIDBytes())

	v, err = firmwareVM(t, "os: windows, firmware: bios, clock: utc, hyper-v: false")
	require.NoError(t, err)
	require.Equal(t, []any{FirmwareBIOS, ClockUTC, false}, []any{v.Firmware, v.Clock, v.HyperV})

	v, err = firmwareVM(t, "os: linux, disks: [{ram: 1M, bus: virtio}]")
	require.NoError(t, err)
	require.Equal(t, []any{"ringo-2", Firmware("")}, []any{v.Machine, v.Firmware})
}

func TestFirmwareKeysThatConflict(t *testing.T) {
	for keys, want := range map[string]string{
		"firmware: uefi, kernel: initrd":                             "vms[0].kernel",
		"firmware: bios, cmdline: quiet":                             "boots by bios firmware",
		"kernel: initrd, tpm: true":                                  "it needs firmware: uefi or bios",
		"firmware: bios, secure-boot: true":                          "it needs firmware: uefi",
		"kernel: initrd, boot-order: [disk]":                         "it needs firmware: uefi or bios",
		"firmware: uefi, boot-order: [floppy]":                       "expected disk, cdrom or nic",
		"firmware: uefi, boot-order: [cdrom0]":                       "the VM has no cdrom0",
		"firmware: uefi, clock-offset: 1h":                           "it needs clock: local",
		"firmware: uefi, machine: ringo-2":                           "ringo-2 has no firmware; use ringo-3",
		"machine: ringo-2, disks: [{ram: 1M, bus: sata}]":            "ringo-2 has no bus sata",
		"firmware: uefi, uuid: 00000000-0000-0000-0000-000000000000": "expected a UUID",
		"firmware: uefi, cdroms: [{volume: other/iso}]":              `the unknown pool "other"`,
		"firmware: uefi, cdroms: [{image: missing.iso}]":             "missing.iso",
		"firmware: uefi, cdroms: [{volume: main/a, device: sdb}]":    "only one of",
	} {
		_, err := firmwareVM(t, keys)
		require.ErrorContains(t, err, want, keys)
	}
}
