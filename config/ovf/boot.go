package ovf

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"ringo/api/bundle"
)

// Values of oVirt's BiosType in a descriptor. oVirt's database uses values that are one higher.
const (
	oVirtI440FX     = "0"
	oVirtQ35        = "1"
	oVirtUEFI       = "2"
	oVirtSecureBoot = "3"
)

func (r *systemReader) readFirmware() {
	h := r.hardware
	r.Firmware, r.TPM, r.Nested = bundle.FirmwareBIOS, r.hasTPM(), r.hasNesting()
	kind := cmp.Or(h.setting("firmware"), field(h.setting("HVM_boot_params"), "firmware"), fold(r.vm.VirtualBox.Firmware.Type), fold(r.vm.BiosType))
	switch kind {
	case "", "bios", oVirtI440FX, oVirtQ35:
	case "efi32":
		r.note("the VM had 32-bit UEFI, and gets 64-bit UEFI")
		fallthrough
	case "efi", "efi64", "efidual", "uefi", oVirtUEFI, oVirtSecureBoot:
		r.Firmware = bundle.FirmwareUEFI
		r.SecureBoot = kind == oVirtSecureBoot || flag(field(h.setting("platform"), "secureboot")).isTrue() ||
			flag(h.setting("bootOptions.efiSecureBootEnabled")).isTrue() || flag(h.setting("uefi.secureBoot.enabled")).isTrue()
	default:
		r.note("the firmware %.40q is not known, so the VM gets BIOS; set firmware: uefi if it does not boot", kind)
	}
}

// last is the rank of a disk that a boot order does not name.
const last = math.MaxInt

// inBootOrder returns the items with the disks last. The disks that a boot order names come first, and the rest
// follow by controller and port.
func (r *systemReader) inBootOrder() []*item {
	var others, disks []*item
	ranks := map[*item][]int{}
	var kinds []string // of the controllers, in the order of their first disks
	named := false
	for n := range r.items {
		i := &r.items[n]
		if !i.isDisk() {
			others = append(others, i)
			continue
		}
		at := r.locate(i)
		if !slices.Contains(kinds, at.kind) {
			kinds = append(kinds, at.kind)
		}
		rank := r.bootRank(i, at)
		named = named || slices.Min(rank) != last
		disks, ranks[i] = append(disks, i), append(rank, slices.Index(kinds, at.kind), at.bus, at.controller, at.port)
	}
	if len(kinds) > 1 && !named {
		r.note("the disks are on controllers of several kinds, and no boot order names one; check that disk 0 is the boot disk")
	}
	slices.SortStableFunc(disks, func(a, b *item) int { return slices.Compare(ranks[a], ranks[b]) })
	return append(others, disks...)
}

// location is where a disk is connected.
type location struct {
	kind       string // of the controller, as VMware names it
	bus        int    // the controller's index among controllers of its kind
	controller int    // its index in the items, or -1
	port       int
}

func (r *systemReader) locate(disk *item) location {
	at := location{port: number(cmp.Or(disk.AddressOnParent, field(disk.Connection, "device")), 0)}
	if at.controller = r.controllerOf(disk); at.controller < 0 {
		return at
	}
	c := &r.items[at.controller]
	at.kind = r.kinds[at.controller]
	for n := range at.controller {
		if r.items[n].ResourceType == c.ResourceType && r.kinds[n] == at.kind {
			at.bus++
		}
	}
	at.bus = number(c.Address, at.bus)
	return at
}

// controllerOf returns the index of a disk's controller in the items, or -1.
func (r *systemReader) controllerOf(disk *item) int {
	return slices.IndexFunc(r.items, func(i item) bool { return disk.Parent != "" && i.InstanceID == disk.Parent })
}

func controllerKind(c *item) string {
	switch subtype := fold(c.ResourceSubType); {
	case strings.Contains(subtype, "nvme"):
		return "nvme"
	case c.ResourceType == typeIDE:
		return "ide"
	case c.ResourceType == typeSCSI || strings.Contains(subtype, "scsi") || strings.Contains(subtype, "sas"):
		return "scsi"
	}
	return "sata"
}

// bootRank returns a disk's place in each kind of boot order: VMware's two, the boot flag, and oVirt's.
func (r *systemReader) bootRank(disk *item, at location) []int {
	rank := []int{last, last, last, last}
	for n, b := range slices.Backward(r.vm.BootOrder) {
		if b.Instance != "" && b.Instance == disk.InstanceID {
			rank[0] = n
		}
	}
	if n := slices.Index(r.hddOrder, fmt.Sprintf("%s%d:%d", at.kind, at.bus, at.port)); n >= 0 {
		rank[1] = n
	}
	if d := r.diskOf(disk); d != nil && (d.Boot.isTrue() || d.Bootable.isTrue()) {
		rank[2] = 0
	}
	if n := number(disk.BootOrder, 0); n > 0 {
		rank[3] = n
	}
	return rank
}

// list splits a setting at commas and spaces.
func list(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' || r == ' ' })
}

// readFirstBootDevice follows a boot order that has a CD with an image before the disks.
func (r *systemReader) readFirstBootDevice() {
	for _, device := range r.bootDevices() {
		switch {
		case slices.Contains([]string{"disk", "hdd", "harddisk", "c"}, device):
			return
		case slices.Contains([]string{"cdrom", "dvd", "d"}, device):
			if r.CDFirst = len(r.CDROMs) > 0; r.CDFirst {
				return
			}
		case strings.HasPrefix(device, "ethernet") || slices.Contains([]string{"net", "network", "n"}, device):
			r.note("the VM tried to boot from the network before its disks; here it does not, unless you set boot-order")
			return
		}
	}
}

// bootDevices returns the kinds of devices in the boot order, in the vendor's own words.
func (r *systemReader) bootDevices() (all []string) {
	for _, b := range r.vm.BootOrder {
		all = append(all, fold(b.Type))
	}
	all = append(all, list(r.hardware.setting("bios.bootOrder"))...)
	all = append(all, strings.Split(field(r.hardware.setting("HVM_boot_params"), "order"), "")...)
	slices.SortStableFunc(r.vm.VirtualBox.Boot, func(a, b bootEntry) int { return cmp.Compare(number(a.Position, last), number(b.Position, last)) })
	for _, b := range r.vm.VirtualBox.Boot {
		all = append(all, fold(b.Device))
	}
	return all
}
