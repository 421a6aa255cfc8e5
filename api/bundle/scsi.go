package bundle

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringo/internal/lazyregexp"
)

// The longest texts of a SCSI disk's keys vendor and product.
const (
	MaxVendor  = 8
	MaxProduct = 16
)

const (
	maxPVSCSITarget = 64
	// adapterTarget is the one that a parallel SCSI adapter has itself. VMware leaves it out, and so do the defaults.
	adapterTarget = 7
)

// SCSIID is the address of a disk on its SCSI controller.
type SCSIID struct{ Target, LUN uint8 }

// String returns TARGET:LUN.
func (id SCSIID) String() string { return fmt.Sprintf("%d:%d", id.Target, id.LUN) }

// ParseSCSIID parses TARGET or TARGET:LUN.
func ParseSCSIID(text string) (id SCSIID, ok bool) {
	first, second, hasLUN := strings.Cut(text, ":")
	if !hasLUN {
		second = "0"
	}
	target, badTarget := strconv.ParseUint(first, 10, 8)
	lun, badLUN := strconv.ParseUint(second, 10, 8)
	return SCSIID{uint8(target), uint8(lun)}, badTarget == nil && badLUN == nil
}

// FreeSCSIID returns the lowest target that no taken address has, with LUN 0.
func FreeSCSIID(taken []SCSIID) (id SCSIID) {
	for id.Target == adapterTarget || slices.ContainsFunc(taken, func(other SCSIID) bool { return other.Target == id.Target }) {
		id.Target++
	}
	return id
}

// Place returns a number that tells a VM's devices apart. It is a device's slot, unless that has a SCSI address.
func Place(slot int, scsiID string) int {
	id, onSCSI := ParseSCSIID(scsiID)
	if !onSCSI {
		return slot
	}
	return slot<<16 | int(id.Target)<<8 | int(id.LUN)
}

// DiskPlace is the Place of disk i.
func (v *VM) DiskPlace(i int) int { return Place(v.DiskSlot(i), v.Disks[i].SCSIID) }

func (f field) scsiID() string {
	const what = "a target from 0 to 255, or one with a LUN such as 0:2"
	s, ok := f.scalar(what)
	id, valid := ParseSCSIID(s)
	if ok && !valid {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
	}
	if !valid {
		return ""
	}
	return id.String()
}

// wwnText begins with the NAA's format, which decides the length.
var wwnText = lazyregexp.New(`^([235][0-9a-f]{15}|6[0-9a-f]{31})$`)

// IsWWN reports whether the key wwn takes some digits in lower case.
func IsWWN(digits string) bool { return wwnText.MatchString(digits) }

// Has reports whether a controller of a SCSI bus has an address.
func (b DiskBus) Has(id SCSIID) bool {
	return b != BusPVSCSI || id.Target <= maxPVSCSITarget && id.LUN == 0
}

func (f field) wwn() string {
	const what = "a world wide name of 16 hexadecimal digits such as 5000c50015ea71ac, or of 32 that begin with 6"
	s, ok := f.scalar(what)
	digits := strings.TrimPrefix(strings.ToLower(s), "0x")
	if ok && !IsWWN(digits) {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
		return ""
	}
	return digits
}

// checkSCSI finds the keys of a disk that its bus rules out.
func (f field) checkSCSI(d *Disk, lines map[string]int) {
	if id, _ := ParseSCSIID(d.SCSIID); !d.Bus.Has(id) {
		f.badKey(lines, "scsi-id", "found %s; PVSCSI has the targets 0 to %d, and only LUN 0", id, maxPVSCSITarget)
	}
	if d.Bus.IsSCSI() {
		return
	}
	for _, key := range []string{"scsi-id", "vendor", "product", "wwn"} {
		if lines[key] != 0 {
			f.badKey(lines, key, "it needs bus: %s or %s", BusVirtioSCSI, BusPVSCSI)
		}
	}
	if len(d.Serial) > MaxSerial {
		f.badKey(lines, "serial", "found %d characters; only a SCSI bus takes more than %d", len(d.Serial), MaxSerial)
	}
}

// controllerOf returns the index of the first disk on the same SCSI controller as disk i. That is i for a disk on
// another bus.
func (v *VM) controllerOf(i int) int {
	d := &v.Disks[i]
	if !d.Bus.IsSCSI() {
		return i
	}
	return slices.IndexFunc(v.Disks, func(other Disk) bool { return other.Bus == d.Bus && (d.Slot == 0 || other.Slot == d.Slot) })
}

// slotsOfDisks counts the PCI slots that the disks take.
func (v *VM) slotsOfDisks() (n int) {
	for i := range v.Disks {
		if v.controllerOf(i) == i {
			n++
		}
	}
	return n
}

// SCSIControllers returns how many controllers the SCSI disks and CD drives need, and how many such disks there are.
func (v *VM) SCSIControllers() (controllers, disks int) {
	for i := range v.Disks {
		if v.Disks[i].Bus.IsSCSI() {
			disks++
		}
	}
	controllers = v.slotsOfDisks() - (len(v.Disks) - disks)
	if v.CDROMBus == BusVirtioSCSI && v.Drives() > 0 {
		controllers++
	}
	return controllers, disks
}

// checkSCSI finds disks that have no slot, and SCSI disks that the guest could not tell apart.
func (v *VM) checkSCSI(complain func(key string, err error, format string, args ...any)) {
	if n := v.slotsOfDisks(); n > MaxDisks {
		complain("disks", ErrTooMuch, "they need %d PCI slots, and a VM has %d; disks with bus: %s share one", n, MaxDisks, BusVirtioSCSI)
	}
	for i, d := range v.Disks {
		for j, other := range v.Disks[:i] {
			key := fmt.Sprintf("disks[%d]", i)
			switch {
			case !d.Bus.IsSCSI() || !other.Bus.IsSCSI():
			case d.SCSIID != "" && d.SCSIID == other.SCSIID && v.controllerOf(i) == v.controllerOf(j):
				complain(key, ErrDuplicate, "disks[%d] has the scsi-id %s on the same controller", j, d.SCSIID)
			case d.WWN != "" && d.WWN == other.WWN:
				complain(key, ErrDuplicate, "disks[%d] has the wwn %s too", j, d.WWN)
			case d.Serial != "" && d.Serial == other.Serial:
				complain(key, ErrDuplicate, "disks[%d] has the serial %s too", j, d.Serial)
			}
		}
	}
}

// PlaceDisks fills in the slot of each disk, and the address of each SCSI disk, as a node does. It reads only those and the
// buses.
func PlaceDisks(disks []Disk) {
	v := VM{Disks: disks}
	v.resolveSlots()
	for i := range disks {
		disks[i].Slot = v.DiskSlot(i)
	}
}

// resolveSCSIIDs gives an address to each SCSI disk that has none. The slots are resolved.
func (v *VM) resolveSCSIIDs() {
	taken := map[int][]SCSIID{} // by slot
	for _, d := range v.Disks {
		if id, ok := ParseSCSIID(d.SCSIID); ok {
			taken[d.Slot] = append(taken[d.Slot], id)
		}
	}
	for i := range v.Disks {
		if d := &v.Disks[i]; d.Bus.IsSCSI() && d.SCSIID == "" {
			id := FreeSCSIID(taken[d.Slot])
			d.SCSIID, taken[d.Slot] = id.String(), append(taken[d.Slot], id)
		}
	}
}
