package proxmox

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"ringo/api/bundle"
	"ringo/config/vmimport"
	"ringo/storage/diskimage"
)

// Convert returns the VM in Ringo's terms, and records notes and obstacles in its Findings. find returns the path
// of the first of the named files that exists, or "". The names are relative to a storage's root or to the
// configuration file. skip lists the slots of drives to leave out.
func (vm *VM) Convert(find func(names []string) string, open vmimport.Opener, skip []string) *vmimport.System {
	s := &vmimport.System{
		Name: vm.settings["name"], Annotation: vm.description, UUID: strings.ToLower(vm.options("smbios1", "")["uuid"]), VCPUs: vm.vcpus, Memory: vm.memory,
		OS: bundle.OSLinux, Firmware: bundle.FirmwareBIOS, TPM: vm.settings["tpmstate0"] != "", SerialNumber: vm.serialNumber(),
		HasAgent: isOn(vm.options("agent", "enabled")["enabled"]), CoresPerSocket: vm.cores,
	}
	if strings.HasPrefix(vm.settings["ostype"], "w") {
		s.OS = bundle.OSWindows
	}
	if vm.settings["bios"] == "ovmf" {
		s.Firmware, s.SecureBoot = bundle.FirmwareUEFI, isOn(vm.options("efidisk0", "file")["pre-enrolled-keys"])
	}
	s.Nested = vm.nesting()
	namesakes := vm.namesakes(find)
	for _, slot := range vm.drivesInBootOrder() {
		d, ok := vm.drive(slot, s.OS, find)
		if i := slices.IndexFunc(namesakes[d.Path], func(name string) bool { return name != d.Name }); i >= 0 && !d.CD {
			d.Obstacle = fmt.Sprintf("%.200q may be the file of %.200q instead; in the copy of the configuration, remove or rename the one that is not on this share", d.Path, namesakes[d.Path][i])
		}
		first := len(s.Disks) == 0
		if !ok || !vm.AddDrive(s, d, open, skip) {
			continue
		}
		if d.CD {
			s.CDFirst = s.CDFirst || first && slices.Contains(vm.bootOrder(), slot)
		} else {
			disk := &s.Disks[len(s.Disks)-1]
			disk.Device = vm.diskDevice(slot)
			disk.ReadOnly = isOn(vm.options(slot, "file")["ro"])
			vm.noteDiskOptions(slot)
		}
	}
	for _, key := range vm.devices("net") {
		s.NICs = append(s.NICs, vm.nic(key))
	}
	vm.noteLosses(s)
	return s
}

// nesting reports whether a CPU flag asks for nested virtualization. The CPU type host does not count: it offers
// nesting wherever KVM allows it, but users usually choose it for speed.
func (vm *VM) nesting() bool {
	cpu := vm.options("cpu", "cputype")
	var on, off bool
	for flag := range strings.FieldsFuncSeq(cpu["flags"]+" "+vm.settings["args"], func(r rune) bool { return strings.ContainsRune(` ,;'"`, r) }) {
		for _, name := range []string{"vmx", "svm", "nested-virt"} {
			on = on || flag == "+"+name || flag == name+"=on"
			off = off || flag == "-"+name || flag == name+"=off"
		}
	}
	if kind := cpu["cputype"]; !on && !off && (kind == "host" || kind == "max") {
		vm.Note("with the CPU type %s the guest may have run a hypervisor; if it needs that, set nested=true", kind)
	}
	return on
}

// bootOrder returns the keys of the boot devices. It also understands the older bootdisk notation.
func (vm *VM) bootOrder() []string {
	if order := vm.options("boot", "legacy")["order"]; order != "" {
		return strings.SplitN(order, ";", 100)
	}
	return []string{vm.settings["bootdisk"]}
}

func (vm *VM) drivesInBootOrder() []string {
	all, order := vm.devices("ide", "scsi", "virtio", "sata"), vm.bootOrder()
	rank := func(slot string) uint { return uint(slices.Index(order, slot)) } // as a uint, -1 (not listed) sorts last
	slices.SortStableFunc(all, func(a, b string) int { return cmp.Compare(rank(a), rank(b)) })
	return all
}

// drive locates a disk or a CD. It reports false for a drive that has nothing to copy.
func (vm *VM) drive(slot string, os bundle.OS, find func([]string) string) (d vmimport.Drive, ok bool) {
	o := vm.options(slot, "file")
	d = vmimport.Drive{Slot: slot, Name: cmp.Or(o["file"], o["volume"]), CD: o["media"] == "cdrom", Bus: bundle.BusSATA, Capacity: parseSize(o["size"])}
	_, volume, _ := strings.Cut(d.Name, ":")
	switch {
	case d.CD && strings.Contains(path.Base(d.Name), "cloudinit"):
		vm.Note("the cloud-init drive %s is left out; without it the guest may not set up its network, so give the VM the key cloud-init", slot)
		return d, false
	case d.CD && volume == "":
		vm.Note("the CD drive %s is left out, since it has no image", slot)
		return d, false
	case d.CD:
		d.Bus, d.Capacity = "", 0
	case strings.HasPrefix(slot, "virtio"), strings.HasPrefix(slot, "scsi") && strings.HasPrefix(vm.settings["scsihw"], "virtio") && os != bundle.OSWindows:
		d.Bus = bundle.BusVirtio
	}
	if volume == "" || path.IsAbs(d.Name) {
		d.Obstacle = "it is a disk or a file of the host; give its LUN to the new VM, or move it to a storage"
	} else if d.Path = find(filesOf(volume)); d.Path == "" && d.CD {
		d.Obstacle = "its file is not on the share"
	} else if d.Path == "" {
		d.Obstacle = fmt.Sprintf("its file is not on the share; move it there with qm disk move, or put it beside the configuration as %.80q", path.Base(filesOf(volume)[0]))
	}
	d.Format = diskimage.FormatOf(d.Path)
	return d, true
}

// VariablesDrive locates the disk with the UEFI variables. It has an obstacle if they cannot be copied.
func (vm *VM) VariablesDrive(find func(names []string) string) vmimport.Drive {
	const slot = "efidisk0"
	d, _ := vm.drive(slot, "", find)
	d.Capacity = 0 // the storage may have rounded it up
	switch {
	case vm.settings[slot] == "":
		d.Obstacle = "the VM has no " + slot
	case vm.options(slot, "file")["efitype"] != "4m":
		d.Obstacle = "its efitype is not 4m"
	case d.Path != "" && len(vm.namesakes(find)[d.Path]) > 1:
		d.Obstacle = "another volume has the same name"
	}
	return d
}

// namesakes maps each ambiguous file to the volumes that it might belong to. Volumes in different storages can
// have the same name, because each storage numbers a VM's disks from 0, and the importer cannot tell which storage
// a share holds.
func (vm *VM) namesakes(find func([]string) string) map[string][]string {
	byStem, byFile := map[string][]string{}, map[string][]string{}
	for _, key := range vm.devices("ide", "scsi", "virtio", "sata", "unused", "efidisk", "tpmstate") {
		o := vm.options(key, "file")
		name := cmp.Or(o["file"], o["volume"])
		if _, volume, ok := strings.Cut(name, ":"); ok {
			stem := strings.TrimSuffix(path.Base(volume), path.Ext(volume))
			byStem[stem] = append(byStem[stem], name)
		}
	}
	for _, names := range byStem {
		if len(names) == 1 {
			continue
		}
		for _, name := range names {
			_, volume, _ := strings.Cut(name, ":")
			if file := find(filesOf(volume)); file != "" {
				byFile[file] = append(byFile[file], name)
			}
		}
	}
	return byFile
}

// filesOf returns the paths at which a volume may be found: in a directory storage, or as a copy beside the
// configuration.
func filesOf(volume string) []string {
	dir, name := path.Split(volume)
	switch {
	case dir == "iso/":
		return []string{"template/iso/" + name, name}
	case diskimage.FormatOf(name) == "": // a volume of LVM, ZFS or Ceph has no extension
		return []string{name + ".raw", name + ".qcow2"}
	}
	// A linked clone's volume name starts with its base volume, so only the last directory counts.
	return []string{"images/" + path.Base(dir) + "/" + name, name}
}

// parseSize parses a number of bytes with an optional suffix K, M, G or T. It returns 0 for invalid text.
func parseSize(text string) uint64 {
	digits := strings.TrimRight(text, "KMGT")
	n, err := strconv.ParseUint(digits, 10, 64)
	shift := 0
	if digits != text {
		shift = 10 * (1 + strings.Index("KMGT", text[len(digits):]))
	}
	if err != nil || n<<shift>>shift != n {
		return 0
	}
	return n << shift
}

func (vm *VM) nic(key string) vmimport.NIC {
	o := vm.options(key, "model")
	n := vmimport.NIC{Network: cmp.Or(o["bridge"], "user"), Isolated: o["bridge"] == "", Model: bundle.ModelE1000e, MAC: o["macaddr"], Disconnected: isOn(o["link_down"])}
	for name, value := range o { // the usual form is MODEL=MAC
		if strings.Count(value, ":") == 5 && name != "macaddr" {
			o["model"], n.MAC = name, value
		}
	}
	n.MAC = strings.ToLower(n.MAC)
	n.Device = vm.nicDevice(key, o["model"])
	if o["model"] == "virtio" {
		n.Model = bundle.ModelVirtio
	}
	if tag, err := strconv.ParseUint(cmp.Or(o["tag"], "0"), 10, 12); err == nil {
		n.VLAN = int(tag)
	} else {
		n.VLAN = vmimport.UnknownVLAN
	}
	if o["trunks"] != "" {
		n.Trunk = strings.SplitN(o["trunks"], ";", bundle.MaxTrunk+1)
	}
	if isOn(o["firewall"]) {
		vm.Note("the firewall rules of %s are left out", key)
	}
	if o["rate"] != "" {
		vm.Note("the rate limit of %s is left out; set the NIC's rate", key)
	}
	if o["mtu"] != "" && o["mtu"] != "1" { // 1 stands for the bridge's
		vm.Note("the MTU of %s is left out; the NIC has that of its network", key)
	}
	return n
}

// noteDiskOptions names the options of a disk that the import drops, and that its guest or its administrator would miss.
func (vm *VM) noteDiskOptions(slot string) {
	o := vm.options(slot, "file")
	if o["backup"] != "" && !isOn(o["backup"]) {
		vm.Note("the disk %s was left out of backups; here a job includes it, unless skip-disks names it", slot)
	}
	for name := range o {
		if strings.HasPrefix(name, "iops") || strings.Contains(name, "bps") {
			vm.Note("the limits of the disk %s are left out; set its iops and rate", slot)
			break
		}
	}
}

func (vm *VM) noteLosses(s *vmimport.System) {
	if s.TPM {
		vm.Note(vmimport.NewTPM)
	}
	smbios := vm.options("smbios1", "")
	if cmp.Or(smbios["manufacturer"], smbios["product"], smbios["version"], smbios["sku"], smbios["family"]) != "" {
		vm.Note(vmimport.LostSMBIOS)
	}
	for _, key := range vm.devices("unused") {
		vm.Note("the disk %.200q is left out, since it is not connected to the VM", vm.settings[key])
	}
	lost := vm.devices("hostpci", "usb", "virtiofs", "serial", "parallel", "audio", "rng")
	for _, key := range []string{"args", "hookscript", "ivshmem", "watchdog", "amd-sev", "intel-tdx", "affinity"} {
		if vm.settings[key] != "" {
			lost = append(lost, key)
		}
	}
	if len(lost) > 0 {
		vm.Note("these devices and settings are left out: %.400s", strings.Join(lost, ", "))
	}
	if arch := vm.settings["arch"]; arch != "" && arch != "x86_64" {
		vm.Refuse("the guest is for %.20q", arch)
	}
	if lock := vm.settings["lock"]; vm.settings["vmstate"] != "" || lock == "suspended" {
		vm.Refuse("the VM is hibernated; resume it, and shut its guest down")
	} else if lock != "" {
		vm.Refuse("the VM was locked for %.20q when its configuration was copied; copy that again afterwards", lock)
	}
}
