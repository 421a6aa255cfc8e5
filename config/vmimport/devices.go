package vmimport

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
)

// DiskDevice is a disk as the source's guest has seen it.
type DiskDevice struct {
	// Bus is the kind of its controller, or the best substitute for that.
	Bus bundle.DiskBus
	// Lacks names the controller if Ringo does not have it, such as "LSI Logic SAS".
	Lacks string
	// Controller counts the source's controllers of that kind.
	Controller int
	// Address is its place on the controller. Off SCSI, the target is its port.
	Address bundle.SCSIID
	// LUNsDescend says that the controller has listed its highest LUN first. Linux finds LUN 0 before it reads that list.
	LUNsDescend bool

	Serial, Vendor, Product, WWN string
	// MayHaveOtherID says that those may not be all that the guest has known it by.
	MayHaveOtherID bool
}

// NICDevice is a NIC as the source's guest has seen it.
type NICDevice struct {
	// Model is the same one, or the best substitute for it.
	Model bundle.NICModel
	// Lacks names the model if Ringo does not have it.
	Lacks string
	// Linux has named the NIC by its place. Slot reproduces the place, and Name only the name. Both may be missing.
	Slot int
	Name string
}

// deviceMapper gives a definition the devices of its source.
type deviceMapper struct {
	*Plan
	system *System
	vm     *definition
}

// mapDevices replaces the modern devices of a definition by the source's, if the options allow that. Either way it notes
// what the guest will notice.
func (p *Plan) mapDevices(s *System, vm *definition, o Options) {
	if s.IsFromVMware {
		p.note("VMware Tools do not run here; until the guest has qemu-guest-agent, its backups are not frozen")
	}
	m := deviceMapper{p, s, vm}
	if o.Devices == v1.DevicesModern || o.BelowLevel05 {
		m.noteModern(o)
		return
	}
	m.keepDisks()
	m.keepNICs()
	vm.Agent = s.HasAgent
	if !o.NewIdentity {
		m.keepSerialNumber()
	}
	m.noteLegacyVirtio()
}

// DeviceNotes returns what the guest will notice, by the kind of devices that the user may choose.
func (s *System) DeviceNotes(o Options) map[string][]string {
	all := map[string][]string{}
	for _, o.Devices = range []string{v1.DevicesSource, v1.DevicesModern} {
		p := &Plan{}
		vm := definition{Disks: p.addVolumes("", s.Disks)}
		for _, n := range s.NICs {
			vm.NICs = append(vm.NICs, definedNIC{Model: n.Model, MAC: n.MAC, was: n.Device})
		}
		p.mapDevices(s, &vm, o)
		if p.Notes != nil {
			all[o.Devices] = p.Notes
		}
	}
	return all
}

func (m deviceMapper) noteModern(o Options) {
	if o.Devices != v1.DevicesModern {
		m.note("the VM does not keep its devices, since that needs a final upgrade to Ringo 0.5")
	}
	if len(m.system.Disks) > 0 {
		boot := m.system.Disks[0]
		switch was := boot.Device; {
		case boot.Bus == bundle.BusSATA && (was.Bus.IsSCSI() || was.Lacks != ""):
			m.note("the boot disk %s moves from %s to SATA; %s", boot.label(0), cmp.Or(was.Lacks, "SCSI"), needsAHCI)
		case boot.Bus == bundle.BusVirtio && was.Bus.IsSCSI():
			m.note("the boot disk %s moves from virtio-scsi to virtio-blk: it becomes /dev/vda, and its driver must be in the initial RAM disk", boot.label(0))
		}
		m.note("the disks do not keep their IDs: %s", namesByIDChange)
	}
	if m.system.SerialNumber != "" {
		m.note("the SMBIOS serial number is not kept; a licence may depend on it")
	}
	for i, nic := range m.vm.NICs {
		if was := cmp.Or(nic.was.Lacks, string(nic.was.Model)); was != "" && was != string(nic.Model) {
			m.note("NIC %d changes from %.20q to %s, for which the guest needs a driver", i, was, nic.Model)
		}
	}
	if len(m.vm.NICs) > 0 {
		m.note("the NICs are in other slots: Linux gives them other names, and Windows takes them for new ones, so static addresses may be lost")
	}
}

const (
	needsAHCI       = "the guest must have its AHCI driver enabled, or in its initial RAM disk"
	namesByIDChange = "names in /dev/disk/by-id change, on which mounts, LVM, multipath and Kubernetes volumes may depend"
)

// label names a disk as the source does. n is its index.
func (d Disk) label(n int) string { return cmp.Or(d.Slot, fmt.Sprint(n)) }

func (m deviceMapper) keepDisks() {
	for i := range m.system.Disks {
		m.keepDisk(i)
	}
	m.noteSubstitutes()
	m.restoreOrderOfDisks()
	m.separateControllers()
}

func (m deviceMapper) keepDisk(i int) {
	disk, source := &m.vm.Disks[i], m.system.Disks[i]
	was := source.Device
	disk.Bus, disk.was = cmp.Or(was.Bus, disk.Bus), was
	if !disk.Bus.TakesSerialOfBackend() {
		disk.Serial = ""
	}
	kept := m.keepIdentity(i)
	if was.Bus.IsSCSI() {
		isTaken := slices.ContainsFunc(m.vm.Disks[:i], func(other definedDisk) bool {
			return other.isOnControllerOf(disk) && other.was.Address == was.Address
		})
		if !isTaken && was.Bus.Has(was.Address) {
			disk.SCSIID = was.Address.String()
		}
	}
	hasOwnModel := disk.Bus == bundle.BusSATA || disk.Bus == bundle.BusNVMe // which is part of its names
	switch isLinux := m.system.OS == bundle.OSLinux; {
	case !kept || isLinux && hasOwnModel:
		m.noteOnce("for disks on %s, %s", disk.Bus, namesByIDChange)
	case isLinux && was.MayHaveOtherID:
		m.note("the disk %s is named by its serial in /dev/disk/by-id; if the guest knows it as drive-%[1]s, make that its serial", source.label(i))
	}
}

// keepIdentity reports whether the disk has all of its former identity.
func (m deviceMapper) keepIdentity(i int) (whole bool) {
	disk, earlier := &m.vm.Disks[i], m.vm.Disks[:i]
	was := disk.was
	whole = true
	keep := func(field *string, value string, isValid bool) {
		if isValid {
			*field = value
		} else if value != "" {
			whole = false
		}
	}
	onSCSI := disk.Bus.IsSCSI()
	hasTwin := slices.ContainsFunc(earlier, func(other definedDisk) bool { return other.Serial == was.Serial })
	keep(&disk.Serial, was.Serial, disk.Bus.TakesSerial(was.Serial) && !hasTwin)
	hasTwin = slices.ContainsFunc(earlier, func(other definedDisk) bool { return other.WWN == was.WWN })
	keep(&disk.WWN, was.WWN, onSCSI && bundle.IsWWN(was.WWN) && !hasTwin)
	keep(&disk.Vendor, was.Vendor, onSCSI && isPrintable(was.Vendor, bundle.MaxVendor))
	keep(&disk.Product, was.Product, onSCSI && isPrintable(was.Product, bundle.MaxProduct))
	return whole
}

func isPrintable(text string, limit int) bool {
	return text != "" && len(text) <= limit && !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' })
}

func (d *definedDisk) isOnControllerOf(other *definedDisk) bool {
	return d.Bus.IsSCSI() && d.Bus == other.Bus && d.was.Controller == other.was.Controller
}

func (m deviceMapper) noteSubstitutes() {
	for i, d := range m.system.Disks {
		switch was := d.Device; {
		case was.Lacks == "":
		case i == 0 && was.Bus == bundle.BusSATA:
			m.note("Ringo has no %s controller, so the boot disk %s moves to SATA; %s", was.Lacks, d.label(i), needsAHCI)
		case i == 0:
			m.note("Ringo has no %s controller, so the boot disk %s moves to %s; its driver must be in the initial RAM disk", was.Lacks, d.label(i), was.Bus)
		case was.Lacks != m.system.Disks[0].Device.Lacks:
			m.noteOnce("Ringo has no %s controller, so its disks move to %s", was.Lacks, was.Bus)
		}
	}
}

// restoreOrderOfDisks sorts the disks of each bus by their former places, since Linux names them in that order. The boot
// disk may then no longer be the first.
func (m deviceMapper) restoreOrderOfDisks() {
	disks := m.vm.Disks
	if len(disks) == 0 {
		return
	}
	asImported := slices.Clone(disks)
	rank := func(d definedDisk) []int {
		bus := slices.IndexFunc(asImported, func(o definedDisk) bool { return o.Bus == d.Bus && o.was.Lacks == d.was.Lacks })
		lun := d.was.Address.LUN
		if d.was.LUNsDescend {
			lun = -lun // which leaves 0 first
		}
		return []int{bus, d.was.Controller, int(d.was.Address.Target), int(lun)}
	}
	slices.SortStableFunc(disks, func(a, b definedDisk) int { return slices.Compare(rank(a), rank(b)) })
	boot := slices.IndexFunc(disks, func(d definedDisk) bool { return d.Volume == asImported[0].Volume })
	if boot == 0 {
		return
	}
	m.vm.BootOrder = []string{fmt.Sprint("disk", boot), "disk", "cdrom"}
	if m.system.CDFirst {
		m.vm.BootOrder = []string{"cdrom", fmt.Sprint("disk", boot), "disk"}
	}
}

// separateControllers gives the disks their slots if a SCSI bus has several controllers. Without slots, all disks of a bus
// share one.
func (m deviceMapper) separateControllers() {
	disks := m.vm.Disks
	slots, isNeeded := make([]int, len(disks)), false
	for i := range disks {
		switch {
		case i == 0:
			slots[i] = bundle.FirstDiskSlot
		case disks[i].isOnControllerOf(&disks[i-1]):
			slots[i] = slots[i-1]
		default:
			slots[i] = slots[i-1] + 1
			isNeeded = isNeeded || disks[i].Bus.IsSCSI() && slices.ContainsFunc(disks[:i], func(o definedDisk) bool { return o.Bus == disks[i].Bus })
		}
	}
	if !isNeeded {
		return
	}
	for i := range disks {
		disks[i].Slot = slots[i]
	}
}

// slotsOfDisks counts the PCI slots that the disks need. Those of a SCSI controller follow each other.
func (vm *definition) slotsOfDisks() (n int) {
	for i := range vm.Disks {
		if i == 0 || !vm.Disks[i].isOnControllerOf(&vm.Disks[i-1]) {
			n++
		}
	}
	return n
}

func (m deviceMapper) keepNICs() {
	nics := m.vm.NICs
	for i := range nics {
		nic := &nics[i]
		nic.Model = cmp.Or(nic.was.Model, nic.Model)
		if nic.was.Lacks != "" {
			m.note("Ringo has no %.20q NIC, so NIC %d becomes an %s, for which the guest needs a driver", nic.was.Lacks, i, nic.Model)
		}
	}
	if m.system.OS == bundle.OSWindows {
		m.noteWindowsAddresses()
		return
	}
	planned := make([]bundle.NIC, len(nics))
	for i, nic := range nics {
		planned[i].Slot, planned[i].Name = nic.was.Slot, nic.was.Name
	}
	arePlaceable := bundle.CanPlaceNICs(planned)
	for i := range nics {
		if nic := &nics[i]; arePlaceable && (nic.was.Slot != 0 || nic.was.Name != "") {
			nic.Slot, nic.Name = nic.was.Slot, nic.was.Name
		} else {
			m.note("Linux may give NIC %d another name than before; if its address is tied to that, set nics[%[1]d].name", i)
		}
	}
}

// noteWindowsAddresses lists the NICs that Windows takes for new ones. It recognizes VMware's vmxnet3 by a serial number, which
// follows from the MAC address.
func (m deviceMapper) noteWindowsAddresses() {
	for i, nic := range m.vm.NICs {
		if !m.system.IsFromVMware || nic.Model != bundle.ModelVmxnet3 || nic.MAC == "" {
			m.note("Windows takes NIC %d for a new one, so set its static address again, on the console or through the guest agent", i)
		}
	}
}

func (m deviceMapper) keepSerialNumber() {
	if serial := m.system.SerialNumber; isPrintable(serial, bundle.MaxSMBIOSSerial) {
		m.vm.SMBIOSSerial = serial
	} else if serial != "" {
		m.note("the SMBIOS serial number is not kept, since smbios-serial takes at most %d ASCII characters; a licence may depend on it", bundle.MaxSMBIOSSerial)
	}
}

func (m deviceMapper) noteLegacyVirtio() {
	hasVirtio := slices.ContainsFunc(m.vm.NICs, func(n definedNIC) bool { return n.Model == bundle.ModelVirtio }) ||
		slices.ContainsFunc(m.vm.Disks, func(d definedDisk) bool { return d.Bus == bundle.BusVirtio || d.Bus == bundle.BusVirtioSCSI })
	if hasVirtio && m.system.OS != bundle.OSWindows { // the source tells an old Windows by its ostype
		m.note("Ringo has no legacy virtio: a guest with drivers from before 2015, such as RHEL 6, needs bus: sata and model: e1000e")
	}
}

func (p *Plan) noteOnce(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(p.Notes, text) {
		p.Notes = append(p.Notes, text)
	}
}
