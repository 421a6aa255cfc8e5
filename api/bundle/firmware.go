package bundle

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringo/internal/lazyregexp"
	"ringo/internal/release"
)

// Firmware is what a VM runs first. Without any, the node loads its kernel.
type Firmware string

// Kinds of firmware.
const (
	FirmwareUEFI Firmware = "uefi"
	FirmwareBIOS Firmware = "bios"
)

// OS is the kind of a guest, which chooses defaults for its devices.
type OS string

// Kinds of guests.
const (
	OSLinux   OS = "linux"
	OSWindows OS = "windows"
)

// DiskBus is the controller through which a guest sees a disk. Empty means BusVirtio.
type DiskBus string

// Disk buses.
const (
	BusVirtio DiskBus = "virtio"
	BusSATA   DiskBus = "sata"
	BusNVMe   DiskBus = "nvme"
	// The disks of these that have the same slot share a controller.
	BusVirtioSCSI DiskBus = "virtio-scsi"
	BusPVSCSI     DiskBus = "pvscsi"
)

// IsSCSI reports whether the bus's controller holds many disks.
func (b DiskBus) IsSCSI() bool { return b == BusVirtioSCSI || b == BusPVSCSI }

// In returns the bus of a disk with this key bus, which may be empty, in a VM with that key os.
func (b DiskBus) In(os OS) DiskBus {
	if b == "" && os == OSWindows {
		return BusNVMe
	}
	return b
}

// TakesSerialOfBackend reports whether a disk without the key serial shows that of its backend, such as its volume's name.
// On the other buses, the default follows from the VM's UUID.
func (b DiskBus) TakesSerialOfBackend() bool { return b == "" || b == BusVirtio }

// NICModel is the device that a guest sees as a NIC. Empty means ModelVirtio.
type NICModel string

// NIC models.
const (
	ModelVirtio  NICModel = "virtio"
	ModelE1000e  NICModel = "e1000e"
	ModelVmxnet3 NICModel = "vmxnet3"
)

// machineWithFirmware is the first machine version with firmware, a screen and emulated devices.
const machineWithFirmware = "ringo-3"

// machineForWindows is the first one with all the MSRs and enlightenments that Windows and the BSDs expect.
const machineForWindows = "ringo-4"

// MachineAtLeast reports whether the VM has this machine version, or a later one.
func (v *VM) MachineAtLeast(name string) bool {
	return slices.Index(Machines(), v.Machine) >= slices.Index(Machines(), name)
}

// IgnoresMSRsByDefault returns the value of IgnoreMSRs for a definition that
// omits the key ignore-msrs.
func (v *VM) IgnoresMSRsByDefault() bool {
	return v.OS == OSWindows && v.MachineAtLeast(machineForWindows)
}

// checkMSRs sets the default of ignore-msrs or, if that key is given, the
// machine version that it needs. It must run before chooseMachine.
func (v *VM) checkMSRs(lines map[string]int, complain func(key string, err error, format string, args ...any)) {
	switch {
	case lines["ignore-msrs"] == 0:
		v.IgnoreMSRs = v.IgnoresMSRsByDefault()
	case v.Machine == "":
		v.Machine = machineForWindows
	case !v.MachineAtLeast(machineForWindows):
		complain("ignore-msrs", ErrValue, "it needs machine: %s, and this VM has %s", machineForWindows, v.Machine)
	}
}

// HasChipset reports whether the VM's machine version has a screen and NVRAM, and can have firmware.
func (v *VM) HasChipset() bool { return v.MachineAtLeast(machineWithFirmware) }

// TotalMemory returns how many bytes of a node's VM memory the VM needs: its
// RAM, its video memory, its ROMs and the tables for nested virtualization.
func (v *VM) TotalMemory() uint64 {
	const video, smallROMs, uefi = 16 << 20, 2 << 20, 4 << 20
	switch {
	case !v.HasChipset():
		return v.Memory
	case v.Firmware == FirmwareUEFI:
		return v.Memory + video + smallROMs + uefi + v.NestingMemory()
	}
	return v.Memory + video + smallROMs + v.NestingMemory()
}

// MaxCDROMs is how many CD drives a VM can have.
const MaxCDROMs = 4

// CDROM is a CD drive of a VM. At most one field is set, and names the medium
// as in a Disk.
type CDROM struct{ Image, Device, Volume, SAN, Share string }

// Disk is the medium as a disk; nil for an empty drive.
func (c CDROM) Disk() *Disk {
	if c == (CDROM{}) {
		return nil
	}
	return &Disk{Image: c.Image, Device: c.Device, Volume: c.Volume, SAN: c.SAN, Share: c.Share, Format: FormatRaw, ReadOnly: true, OnError: ErrorReport}
}

// Source describes the medium, for people.
func (c CDROM) Source() string {
	if d := c.Disk(); d != nil {
		return d.Source()
	}
	return "empty"
}

// ParseCDROM parses a medium in the syntax of the commands: a name with the
// prefix image:, device:, san:, share: or volume:. Any other text names a
// volume.
func ParseCDROM(text string) CDROM {
	switch kind, name, _ := strings.Cut(text, ":"); {
	case name == "":
	case kind == "image":
		return CDROM{Image: name}
	case kind == "device":
		return CDROM{Device: name}
	case kind == "san":
		return CDROM{SAN: name}
	case kind == "share":
		return CDROM{Share: name}
	case kind == "volume":
		return CDROM{Volume: name}
	}
	return CDROM{Volume: text}
}

// DisksAndMedia returns the VM's disks, followed by the media in its CD drives.
func (v *VM) DisksAndMedia() []Disk {
	all := slices.Clip(v.Disks)
	for _, c := range v.CDROMs {
		if d := c.Disk(); d != nil {
			all = append(all, *d)
		}
	}
	return all
}

var cdromKeys = table[CDROM]{
	// An ISO in the bundle.
	// API: a file of the bundle
	{name: "image", read: func(f field, c *CDROM) { c.Image = f.file() }},
	// A disk or partition of the host.
	{name: "device", read: func(f field, c *CDROM) { c.Device = f.device() }},
	// A volume.
	// API: POOL/NAME
	{name: "volume", read: func(f field, c *CDROM) { c.Volume = f.volume() }},
	// A LUN.
	// API: a LUN, as SAN/NUMBER
	{name: "san", read: func(f field, c *CDROM) { c.SAN = f.lun() }},
	// An `.iso` file on one of `shares`, which is read in place.
	// API: an ISO on a share, as SHARE/PATH
	{
		name: "share", since: release.Level04,
		read: func(f field, c *CDROM) { c.Share = f.sharedISO() },
	},
}

func (f field) cdroms() (all []CDROM) {
	for _, e := range f.entries(MaxCDROMs) {
		var c CDROM
		if len(mapping(e, cdromKeys, &c)) > 1 {
			e.problem(ErrValue, "a CD drive has only one of %s, or {} if it is empty", names(cdromKeys))
		}
		all = append(all, c)
	}
	return all
}

var bootEntry = lazyregexp.New(`^(disk|cdrom|nic)(0|[1-9][0-9]?)?$`)

func (f field) bootOrder() (all []string) {
	const what = "disk, cdrom or nic, alone or with a number from 0 on, such as cdrom0"
	for _, e := range f.words(MaxAllDisks + MaxCDROMs + MaxNICs) {
		s, ok := e.scalar(what)
		if s = strings.ToLower(s); ok && !bootEntry.MatchString(s) {
			e.problem(ErrValue, "found %s, expected %s", quote(s), what)
		} else if ok {
			all = append(all, s)
		}
	}
	return all
}

var uuidText = lazyregexp.New(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)

func (f field) uuid() string {
	const what = "a UUID such as 6f1c0e52-8d3b-4a7e-9c41-2b5d7e90a3f8"
	s, ok := f.scalar(what)
	if s = strings.ToLower(s); ok && (!uuidText.MatchString(s) || strings.Trim(s, "0-") == "") {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
		return ""
	}
	return s
}

// UUIDBytes returns the bytes of the VM's UUID, in the order in which the UUID
// is written. They are zero if the VM has no UUID.
func (v *VM) UUIDBytes() (u [16]byte) {
	b, _ := hex.DecodeString(strings.ReplaceAll(v.UUID, "-", ""))
	copy(u[:], b)
	return u
}

// windowsDefaults fills in the omitted keys with devices for which Windows has
// drivers.
func (v *VM) windowsDefaults(lines map[string]int) {
	if lines["firmware"] == 0 && lines["kernel"] == 0 {
		v.Firmware = FirmwareUEFI
	}
	if lines["clock"] == 0 {
		v.Clock = ClockLocal
	}
	if lines["hyper-v"] == 0 {
		v.HyperV = true
	}
	for i := range v.Disks {
		v.Disks[i].Bus = v.Disks[i].Bus.In(OSWindows)
	}
	for i := range v.NICs {
		if n := &v.NICs[i]; n.Model == "" {
			n.Model = ModelE1000e
		}
	}
}

// checkFirmware reports the keys that contradict the way in which the VM boots.
func (v *VM) checkFirmware(lines map[string]int, complain func(key string, err error, format string, args ...any)) {
	for _, name := range []string{"kernel", "initrd", "cmdline", "modules", "boot-protocol"} {
		said := lines[name] != 0 && (name != "boot-protocol" || v.BootProtocol != BootAuto)
		if v.Firmware != "" && said {
			complain(name, ErrValue, "it is for a kernel that the node loads, and this VM boots by %s firmware; leave one of them out", v.Firmware)
		}
	}
	if v.Drives() > MaxCDROMs {
		complain("unattend", ErrTooMuch, "it takes the place of a CD drive, of which a VM has at most %d", MaxCDROMs)
	}
	if v.SecureBoot && v.Firmware != FirmwareUEFI {
		complain("secure-boot", ErrValue, "it needs firmware: uefi")
	}
	if v.TPM && v.Firmware == "" {
		complain("tpm", ErrValue, "it needs firmware: uefi or bios")
	}
	if len(v.BootOrder) > 0 && v.Firmware == "" {
		complain("boot-order", ErrValue, "it needs firmware: uefi or bios")
	}
	if v.ClockOffset != 0 && v.Clock != ClockLocal {
		complain("clock-offset", ErrValue, "it needs clock: local")
	}
	have := map[string]int{"disk": len(v.Disks), "cdrom": len(v.CDROMs), "nic": len(v.NICs)}
	for _, name := range v.BootOrder {
		m := bootEntry.FindStringSubmatch(name)
		if n, err := strconv.Atoi(m[2]); err == nil && n >= have[m[1]] {
			complain("boot-order", ErrValue, "the VM has no %s: it has %d in %ss, numbered from 0", name, have[m[1]], m[1])
		}
	}
}

// needsChipset names the first thing in a definition that only machineWithFirmware has; "" if
// there is none.
func (v *VM) needsChipset() string {
	emulatedDisk := slices.IndexFunc(v.Disks, func(d Disk) bool { return d.Bus != "" && d.Bus != BusVirtio })
	emulatedNIC := slices.IndexFunc(v.NICs, func(n NIC) bool { return n.Model != "" && n.Model != ModelVirtio })
	switch {
	case v.Firmware != "":
		return "firmware"
	case v.Drives() > 0:
		return "CD drives"
	case emulatedDisk >= 0:
		return fmt.Sprintf("bus %s", v.Disks[emulatedDisk].Bus)
	case emulatedNIC >= 0:
		return fmt.Sprintf("model %s", v.NICs[emulatedNIC].Model)
	case slices.ContainsFunc(v.NICs, func(n NIC) bool { return n.Name != "" }):
		return "names of NICs"
	case v.Clock == ClockLocal:
		return "local clock"
	case v.HyperV:
		return "Hyper-V interface"
	case v.Watchdog != "":
		return "watchdog"
	case v.VCPUsMax != 0:
		return "vcpus-max"
	case len(v.PCI) > 0:
		return "assigned PCI devices"
	case len(v.USB) > 0:
		return "assigned USB devices"
	case v.namesSlots():
		return "choice of slots"
	}
	return ""
}
