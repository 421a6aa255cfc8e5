package ovf

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"ringo/api/bundle"
	"ringo/storage/diskimage"
)

// System is the VM of an appliance.
type System struct {
	Name       string // as the descriptor has it
	VCPUs      int
	Memory     uint64 // bytes
	OS         bundle.OS
	Firmware   bundle.Firmware
	SecureBoot bool
	Disks      []Disk // the boot disk first
	CDROMs     []Disk // the drives that hold an image of the appliance
	NICs       []NIC
}

// Disk is a disk or a CD.
type Disk struct {
	Bus  bundle.DiskBus
	Name string // of its file; "" for an empty disk
	File diskimage.File
	Size uint64 // of an empty disk
	// Capacity is what the descriptor says of a disk with a file; 0 if it says nothing.
	Capacity uint64
}

// NIC is a network adapter.
type NIC struct {
	Network string // the appliance's name for it
	Model   bundle.NICModel
}

// maxItems bounds the devices of a descriptor.
const maxItems = 1024

// readSystem interprets the descriptor.
func (a *Appliance) readSystem(e *envelope) error {
	systems := slices.Concat(e.Systems, e.Collected)
	if len(systems) != 1 {
		return fmt.Errorf("it describes %d VMs, and an import takes one; export each VM by itself", len(systems))
	}
	v := &systems[0]
	if len(v.Hardware) == 0 {
		return errors.New("it has no VirtualHardwareSection")
	}
	h := &v.Hardware[0]
	items := e.items(h)
	if len(items) > maxItems {
		return fmt.Errorf("it has %d devices, and at most %d are read", len(items), maxItems)
	}
	a.System = System{Name: cmp.Or(strings.TrimSpace(v.Name), v.ID), VCPUs: 1, OS: v.os(), Firmware: bundle.FirmwareBIOS}
	if h.setting("firmware") == "efi" || strings.HasPrefix(strings.ToUpper(v.VirtualBox.Firmware.Type), "EFI") {
		a.Firmware = bundle.FirmwareUEFI
		a.SecureBoot = h.setting("bootOptions.efiSecureBootEnabled") == "true" || h.setting("uefi.secureBoot.enabled") == "true"
	}
	for _, i := range v.inBootOrder(items) {
		if err := a.addItem(e, v, items, &i); err != nil {
			return fmt.Errorf("item %.40q: %w", i.InstanceID, err)
		}
	}
	if a.Memory == 0 {
		return errors.New("it has no item for the memory")
	}
	if len(v.Properties) > 0 {
		a.note("the guest does not get the appliance's OVF properties")
	}
	return nil
}

func (a *Appliance) addItem(e *envelope, v *virtualSystem, items []item, i *item) (err error) {
	switch i.ResourceType {
	case typeCPU:
		if a.VCPUs, err = strconv.Atoi(strings.TrimSpace(i.VirtualQuantity)); err != nil || a.VCPUs < 1 {
			return fmt.Errorf("found %.40q, expected a number of CPUs", i.VirtualQuantity)
		}
	case typeMemory:
		a.Memory, err = parseBytes(i.VirtualQuantity, cmp.Or(i.AllocationUnits, "megabytes"))
	case typeNIC:
		a.NICs = append(a.NICs, NIC{strings.TrimSpace(i.Connection), v.nicModel(i, len(a.NICs))})
	case typeDisk, typeLogicalDisk:
		d, err := a.medium(e, i.HostResource)
		d.Bus = a.bus(items, i)
		a.Disks = append(a.Disks, d)
		return err
	case typeCD, typeDVD:
		if strings.Contains(i.HostResource, "/file/") || strings.Contains(i.HostResource, "/disk/") {
			d, err := a.medium(e, i.HostResource)
			if d.Name != "" {
				a.CDROMs = append(a.CDROMs, d)
			}
			return err
		}
	}
	return err
}

// inBootOrder sorts the disks: the one that VMware boots from, then by controller and port.
// Other items come first, and keep their order.
func (v *virtualSystem) inBootOrder(items []item) []item {
	type ranked struct {
		item
		rank []int
	}
	var all []ranked
	for _, i := range items {
		r := ranked{item: i}
		if i.ResourceType == typeDisk || i.ResourceType == typeLogicalDisk {
			port, _ := strconv.Atoi(strings.TrimSpace(i.AddressOnParent))
			firstOfController := slices.IndexFunc(items, func(o item) bool { return o.ResourceType == i.ResourceType && o.Parent == i.Parent })
			r.rank = []int{len(v.BootOrder), firstOfController, port}
			for n, b := range slices.Backward(v.BootOrder) {
				if b.Instance == i.InstanceID {
					r.rank[0] = n
				}
			}
		}
		all = append(all, r)
	}
	slices.SortStableFunc(all, func(a, b ranked) int { return slices.Compare(a.rank, b.rank) })
	sorted := make([]item, len(all))
	for n := range all {
		sorted[n] = all[n].item
	}
	return sorted
}

// windowsIDs are the values of CIM_OperatingSystem.OSType for Windows from 2000 on.
var windowsIDs = []int{58, 67, 69, 70, 71, 72, 73, 74, 75, 76, 77, 103, 105, 111, 112, 113, 114, 115}

// os trusts a vendor's own name for the guest before the description, and that before the number.
func (v *virtualSystem) os() bundle.OS {
	name := strings.ToLower(strings.TrimSpace(cmp.Or(v.OS.VMware, v.OS.VirtualBox)))
	if strings.HasPrefix(name, "win") || name == "" && (strings.Contains(strings.ToLower(v.OS.Description), "windows") || slices.Contains(windowsIDs, v.OS.ID)) {
		return bundle.OSWindows
	}
	return bundle.OSLinux
}

// bus chooses a controller for which the guest has a driver.
func (a *Appliance) bus(items []item, disk *item) bundle.DiskBus {
	kind := ""
	if n := slices.IndexFunc(items, func(i item) bool { return i.InstanceID == disk.Parent }); n >= 0 {
		kind = strings.ToLower(items[n].ResourceSubType)
	}
	switch {
	case strings.Contains(kind, "nvme"):
		return bundle.BusNVMe
	case a.OS == bundle.OSWindows && strings.Contains(kind, "scsi"): // its virtio-scsi driver does not drive virtio-blk
	case strings.Contains(kind, "virtio"):
		return bundle.BusVirtio
	}
	return bundle.BusSATA
}

// nicModel chooses the model of the nth NIC. VirtualBox names virtio only in its own section.
func (v *virtualSystem) nicModel(i *item, n int) bundle.NICModel {
	kind := i.ResourceSubType
	for _, adapter := range v.VirtualBox.Adapters {
		if adapter.Enabled {
			if n == 0 {
				kind += adapter.Type
			}
			n--
		}
	}
	if strings.Contains(strings.ToLower(kind), "virtio") {
		return bundle.ModelVirtio
	}
	return bundle.ModelE1000e
}

// medium resolves a reference such as ovf:/disk/ID or ovf:/file/ID.
func (a *Appliance) medium(e *envelope, resource string) (d Disk, err error) {
	kind, id := path.Split(strings.TrimPrefix(strings.TrimSpace(resource), "ovf:"))
	if kind != "/file/" {
		n := slices.IndexFunc(e.Disks, func(d diskElement) bool { return d.ID == id })
		if kind != "/disk/" || n < 0 {
			return d, fmt.Errorf("the HostResource %.80q is no disk of the appliance", resource)
		}
		switch x := e.Disks[n]; {
		case x.Parent != "":
			return d, fmt.Errorf("the disk %.40q is a differencing disk; export the VM without snapshots or linked clones", id)
		case x.File == "":
			d.Size, err = parseBytes(x.Capacity, cmp.Or(x.Units, "byte"))
			return d, err
		default:
			id = x.File
			if n, err := parseBytes(x.Capacity, cmp.Or(x.Units, "byte")); err == nil {
				d.Capacity = n
			}
		}
	}
	n := slices.IndexFunc(e.Files, func(f fileElement) bool { return f.ID == id })
	if n < 0 {
		return d, fmt.Errorf("the References have no file %.40q", id)
	}
	d.Name = e.Files[n].Href
	d.File, err = a.referenced(&e.Files[n])
	return d, err
}
