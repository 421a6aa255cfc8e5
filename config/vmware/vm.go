package vmware

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/config/vmimport"
	"ringo/internal/limits"
	"ringo/storage/diskimage"
)

// Kinds of disk controllers.
const (
	IDE  = "ide"
	SATA = "sata"
	SCSI = "scsi"
	NVMe = "nvme"
)

// Kinds of devices in a boot order, as bios.bootOrder names them.
const (
	BootCD      = "cdrom"
	BootDisk    = "hdd"
	BootNetwork = "ethernet"
)

// VM is a VM in VMware's terms.
type VM struct {
	Name, Annotation string
	GuestID          string
	UUID             string // uuid.bios, in any notation
	HardwareVersion  int
	VCPUs            int
	CoresPerSocket   int    // 0 if VMware chooses them at each start
	Memory           uint64 // bytes
	EFI, SecureBoot  bool
	TPM              bool
	Running          bool
	Drives           []Drive
	NICs             []vmimport.NIC
	BootOrder        []string          // kinds of devices; if empty, bios.bootOrder counts
	BootDisks        []string          // slots; if empty, bios.hddOrder counts
	Settings         map[string]string // the advanced ones, with keys in lower case
	Properties       []vmimport.Property

	Passthrough, OtherDevices []string // names of devices that are left out
	vmimport.Findings
}

// Drive is a disk, or a CD drive with an image.
type Drive struct {
	Controller string // its kind
	Adapter    string // the kind of a SCSI controller, such as pvscsi
	Bus, Unit  int
	UUID       string // of a disk, in any notation; "" if only its file records it
	CD         bool
	Datastore  string   // "" for a .vmx file
	Path       string   // with slashes
	Capacity   uint64   // 0 if not known
	Mode       string   // such as independent-nonpersistent
	Parents    []string // parents of a delta disk, nearest first, as DATASTORE/PATH; nil if only its file records them
	Obstacle   string   // why it cannot be copied
}

// Slot is the drive's place, such as scsi0:1.
func (d Drive) Slot() string { return fmt.Sprintf("%s%d:%d", d.Controller, d.Bus, d.Unit) }

// File is the name of the drive's file, as VMware writes it.
func (d Drive) File() string {
	if d.Datastore == "" {
		return d.Path
	}
	return "[" + d.Datastore + "] " + d.Path
}

// Obstacles of disks.
const (
	RawDevice  = "it is a raw device mapping (RDM) or a physical disk; give its LUN to the new VM, or copy it to a virtual disk"
	SharedDisk = "it is shared with other VMs, which would each get a copy of their own"
)

// DisconnectedCD is why the image of a CD drive is left out.
const DisconnectedCD = "it is not connected when the VM starts"

// Convert returns the VM in Ringo's terms, and adds to its notes and obstacles. Each disk is in the
// result, in a note or in an obstacle. skip has the slots to leave out.
func (vm *VM) Convert(open vmimport.Opener, skip []string) *vmimport.System {
	s := &vmimport.System{
		Name: vm.Name, Annotation: strings.TrimSpace(strings.ReplaceAll(vm.Annotation, "\r\n", "\n")), UUID: vm.guestUUID(), VCPUs: vm.VCPUs, Memory: vm.Memory,
		OS: bundle.OSLinux, Firmware: bundle.FirmwareBIOS, TPM: vm.TPM, NICs: vm.NICs, Properties: vm.Properties,
		Nested: vmimport.HadNesting(vm.setting), SerialNumber: vm.serialNumber(), IsFromVMware: true, CoresPerSocket: vm.CoresPerSocket,
	}
	if vm.isWindows() {
		s.OS = bundle.OSWindows
	}
	if vm.EFI {
		s.Firmware, s.SecureBoot = bundle.FirmwareUEFI, vm.SecureBoot
	}
	for _, d := range vm.drivesInBootOrder() {
		if vm.AddDrive(s, d.Common(), open, skip) && !d.CD {
			vm.describeDisk(&s.Disks[len(s.Disks)-1], d)
		}
	}
	vm.convertBootOrder(s)
	vm.noteLosses()
	return s
}

func (vm *VM) describeDisk(disk *vmimport.Disk, d Drive) {
	d.UUID = cmp.Or(d.UUID, disk.UUID)
	disk.Device = vm.device(d)
	if lost := vmimport.LostDiskMode(d.Slot(), d.Mode); lost != "" {
		vm.Note("%s", lost)
	}
	isUnknown := d.Controller == SCSI && disk.Device.WWN == "" && vmimport.ShowedDiskUUIDs(vm.setting)
	if isUnknown && !slices.Contains(vm.Notes, vmimport.LostDiskUUIDs) {
		vm.Note(vmimport.LostDiskUUIDs)
	}
}

func (vm *VM) setting(key string) string { return vm.Settings[key] }

// Common converts the drive to a vmimport.Drive. For a VM on a server, the path starts with the datastore.
func (d Drive) Common() vmimport.Drive {
	c := vmimport.Drive{Slot: d.Slot(), Name: d.File(), Path: d.Path, Format: diskimage.VMDK, CD: d.CD, Bus: bundle.BusSATA, Capacity: d.Capacity, Parents: d.Parents, Obstacle: d.Obstacle}
	if d.Datastore != "" {
		c.Path = d.Datastore + "/" + d.Path
	}
	if d.CD {
		c.Format, c.Bus = diskimage.Raw, ""
	} else if d.Controller == NVMe {
		c.Bus = bundle.BusNVMe
	}
	return c
}

func (vm *VM) isWindows() bool {
	id := strings.ToLower(vm.GuestID)
	return strings.HasPrefix(id, "win") || strings.HasPrefix(id, "longhorn")
}

// guestUUID returns the UUID that the guest has seen. VMware puts the bytes into SMBIOS in the order in
// which it prints them. Windows reads the first three fields as little-endian; other guests do so from
// SMBIOS 2.6 on, and hardware version 13 has brought 2.7.
func (vm *VM) guestUUID() string {
	u := parseUUID(vm.UUID)
	if u == nil {
		vm.Note("the VM has no valid UUID, and gets a new one")
		return ""
	}
	if vm.isWindows() || vm.HardwareVersion >= 13 && !strings.EqualFold(vm.Settings["acpi.smbiosversion2.7"], "false") {
		slices.Reverse(u[:4])
		slices.Reverse(u[4:6])
		slices.Reverse(u[6:8])
	}
	return fmt.Sprintf("%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:])
}

// list splits an advanced setting.
func (vm *VM) list(key string) []string {
	return strings.FieldsFunc(strings.ToLower(vm.Settings[key]), func(r rune) bool { return r == ',' || r == ' ' })
}

// drivesInBootOrder returns the disks that a boot order names, the other disks, and then the CDs.
func (vm *VM) drivesInBootOrder() []Drive {
	named := slices.Concat(vm.BootDisks, vm.list("bios.hddorder"))
	rank := func(d Drive) []int {
		at := slices.Index(named, d.Slot())
		if d.CD {
			at = len(named) + 1
		} else if at < 0 {
			at = len(named)
		}
		return []int{at, slices.Index([]string{IDE, SCSI, SATA, NVMe}, d.Controller), d.Bus, d.Unit}
	}
	all := slices.SortedFunc(slices.Values(vm.Drives), func(a, b Drive) int { return slices.Compare(rank(a), rank(b)) })
	if slices.ContainsFunc(all, func(d Drive) bool { return !d.CD && d.Controller != all[0].Controller }) && !slices.Contains(named, all[0].Slot()) {
		vm.Note("the disks are on controllers of several kinds, and no boot order names one; check that %s, which becomes disk 0, is the boot disk", all[0].Slot())
	}
	return all
}

func (vm *VM) convertBootOrder(s *vmimport.System) {
	for _, device := range slices.Concat(vm.BootOrder, vm.list("bios.bootorder")) {
		switch {
		case device == BootDisk:
			return
		case device == BootCD && len(s.CDROMs) > 0:
			s.CDFirst = true
			return
		case strings.HasPrefix(device, BootNetwork):
			vm.Note("the VM tried to boot from the network before its disks; here it does not, unless you set boot-order")
			return
		}
	}
}

func (vm *VM) noteLosses() {
	if vm.TPM {
		vm.Note(vmimport.NewTPM)
	}
	if vm.EFI && !vm.isWindows() {
		vm.Note(vmimport.NoUEFIVariables)
	}
	vm.Notes = append(vm.Notes, vmimport.LostSettings(vm.setting)...)
	if strings.HasPrefix(strings.ToLower(vm.GuestID), "darwin") {
		vm.Note("the guest is macOS, which needs Apple's hardware, and will not boot")
	}
	names := func(all []string) string { return limits.Cut(fmt.Sprintf("%.40q", all), 4*limits.QuotedText) }
	if len(vm.Passthrough) > 0 {
		vm.Note("these passthrough devices are left out: %s", names(vm.Passthrough))
	}
	if len(vm.OtherDevices) > 0 {
		vm.Note("these devices are left out: %s", names(vm.OtherDevices))
	}
	if !slices.ContainsFunc(vm.Drives, func(d Drive) bool { return !d.CD }) {
		vm.Note("the VM has no disk")
	}
	if strings.HasPrefix(strings.ToLower(vm.GuestID), "arm") {
		vm.Refuse("the guest %.40q is for Arm processors", vm.GuestID)
	}
}

// AddNIC adds an adapter. With modern devices, every kind becomes an e1000e.
func (vm *VM) AddNIC(n vmimport.NIC) {
	n.Model, n.MAC = bundle.ModelE1000e, strings.ToLower(n.MAC)
	if n.Disconnected {
		vm.Note("NIC %d, in %.80q, was disconnected", len(vm.NICs), cmp.Or(n.Network, "no network"))
	}
	vm.NICs = append(vm.NICs, n)
}
