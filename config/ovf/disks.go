package ovf

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/config/vmimport"
)

// parseResource splits a HostResource such as ovf:/disk/ID. VirtualBox writes /disk/ID, and oVirt ovf:disk/ID.
func parseResource(resource string) (kind, id string) {
	kind, id, _ = strings.Cut(strings.TrimLeft(strings.TrimPrefix(strings.TrimSpace(resource), "ovf:"), "/"), "/")
	return kind, id
}

// diskOf returns the entry of the DiskSection that an item refers to, directly or by its file, or nil.
func (r *systemReader) diskOf(i *item) *diskElement {
	disks := r.envelope.Disks
	kind, id := parseResource(i.HostResource)
	n := slices.IndexFunc(disks, func(d diskElement) bool {
		return kind == "disk" && d.ID == id || kind == "file" && d.File == id || kind == "" && d.ID != "" && d.ID == i.InstanceID && i.isDisk()
	})
	if n < 0 {
		return nil
	}
	return &disks[n]
}

// mediumOf opens the disk or the file that an item refers to.
func (r *systemReader) mediumOf(i *item) (vmimport.Disk, error) {
	if d := r.diskOf(i); d != nil {
		return r.openDisk(d)
	}
	if kind, id := parseResource(i.HostResource); kind == "file" {
		return r.openFile(id, 0)
	}
	return vmimport.Disk{}, fmt.Errorf("the HostResource %.80q is not a disk of the appliance", i.HostResource)
}

func (r *systemReader) openDisk(d *diskElement) (vmimport.Disk, error) {
	r.usedDisks[d] = true
	capacity, err := parseBytes(r.expand(d.Capacity), cmp.Or(d.Units, "byte"))
	switch {
	case d.Parent != "":
		return vmimport.Disk{}, fmt.Errorf("the disk %.40q is a differencing disk; export the VM without snapshots or linked clones", d.ID)
	case d.File == "" && err != nil:
		return vmimport.Disk{}, fmt.Errorf("the capacity of the disk %.40q: %w", d.ID, err)
	case d.File == "":
		return vmimport.Disk{Size: capacity}, nil
	case err != nil && d.Capacity != "":
		r.note("the disk %.40q gets the size of its image, since its capacity cannot be read: %v", d.ID, err)
	}
	return r.openFile(d.File, capacity)
}

func (r *systemReader) openFile(id string, capacity uint64) (vmimport.Disk, error) {
	files := r.envelope.Files
	n := slices.IndexFunc(files, func(f fileElement) bool { return f.ID == id })
	if n < 0 {
		return vmimport.Disk{}, fmt.Errorf("the References have no file %.40q", id)
	}
	f, err := r.referenced(&files[n], capacity)
	return vmimport.Disk{Name: files[n].Href, File: f, Capacity: capacity}, err
}

func (r *systemReader) addDisk(i *item) error {
	if i.HostResource == "" && i.InstanceID != "" && slices.ContainsFunc(r.items, func(o item) bool { return o.Parent == i.InstanceID }) {
		return nil // a drive, whose disk is an item of its own
	}
	d, err := r.mediumOf(i)
	if err != nil {
		return err
	}
	d.Bus, d.Device = r.bus(i), r.device(i)
	if i.IsPlugged.isFalse() && d.Name != "" {
		r.Detached = append(r.Detached, d)
	} else {
		r.Disks = append(r.Disks, d)
	}
	return nil
}

// addDrive adds a CD drive that holds an image of the appliance.
func (r *systemReader) addDrive(i *item) error {
	if kind, _ := parseResource(i.HostResource); kind != "file" && kind != "disk" {
		return nil
	}
	d, err := r.mediumOf(i)
	d.Capacity = 0
	if d.Name != "" {
		r.CDROMs = append(r.CDROMs, d)
	}
	return err
}

// addDisksWithoutItem keeps the data of the disks that the VM's hardware does not name.
func (r *systemReader) addDisksWithoutItem() {
	for n := range r.envelope.Disks {
		switch x := &r.envelope.Disks[n]; {
		case r.usedDisks[x]:
		case x.File == "":
			r.note("the empty disk %.40q is left out, since it is not connected to the VM", x.ID)
		default:
			if d, err := r.openDisk(x); err != nil {
				r.note("the disk %.40q, which is not connected to the VM, is left out: %v", x.ID, err)
			} else {
				r.Detached = append(r.Detached, d)
			}
		}
	}
}

// interfaceOf returns the vendor's name for the kind of a disk's controller, in lower case.
func (r *systemReader) interfaceOf(disk *item) string {
	if d := r.diskOf(disk); d != nil && d.Interface != "" {
		return fold(d.Interface)
	}
	if n := r.controllerOf(disk); n >= 0 {
		return fold(r.items[n].ResourceSubType)
	}
	return ""
}

// device describes a disk as its hypervisor has presented it.
func (r *systemReader) device(disk *item) vmimport.DiskDevice {
	kind, at := r.interfaceOf(disk), r.locate(disk)
	d := vmimport.DiskDevice{Bus: r.bus(disk), Controller: at.bus, Address: bundle.SCSIID{Target: uint8(at.port)}}
	switch {
	case strings.Contains(kind, "virtio") && strings.Contains(kind, "scsi"):
		d.Bus, d.MayHaveOtherID = bundle.BusVirtioSCSI, true
	case d.Bus != bundle.BusSATA:
		d.MayHaveOtherID = true
	case at.kind == "scsi":
		return vmimport.VMwareSCSI(kind, at.bus, at.port)
	case at.kind == "ide" || kind == "ide":
		d.Lacks = "IDE"
	}
	return d
}

// bus chooses a modern controller for which the guest has a driver.
func (r *systemReader) bus(disk *item) bundle.DiskBus {
	switch kind := r.interfaceOf(disk); {
	case strings.Contains(kind, "nvme"):
		return bundle.BusNVMe
	case r.OS == bundle.OSWindows && strings.Contains(kind, "scsi"): // its virtio-scsi driver does not drive virtio-blk
	case strings.Contains(kind, "virtio"):
		return bundle.BusVirtio
	}
	return bundle.BusSATA
}
