package vsphere

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"ringo/config/vmware"
)

// splitFile splits a file name such as [datastore1] web/web.vmdk into datastore and path.
func splitFile(name string) (datastore, path string) {
	rest, opens := strings.CutPrefix(name, "[")
	datastore, path, closes := strings.Cut(rest, "]")
	if !opens || !closes || datastore == "" || strings.Contains(datastore, "/") {
		return "", name
	}
	return datastore, strings.TrimSpace(path)
}

// driveOf locates a disk or a CD drive, and its file.
func (r *reader) driveOf(d *element) vmware.Drive {
	controller := r.device(d.str("controllerKey"))
	drive := vmware.Drive{Controller: vmware.SCSI, Bus: controller.number("busNumber"), Unit: d.number("unitNumber")}
	drive.Adapter, drive.UUID = controller.classOf(), d.str("backing", "uuid")
	switch controller.classOf() {
	case "VirtualIDEController":
		drive.Controller = vmware.IDE
	case "VirtualAHCIController", "VirtualSATAController":
		drive.Controller = vmware.SATA
	case "VirtualNVMEController":
		drive.Controller = vmware.NVMe
	}
	if sharing := controller.str("sharedBus"); sharing != "" && sharing != "noSharing" {
		drive.Obstacle = vmware.SharedDisk
	}
	if drive.Datastore, drive.Path = splitFile(d.str("backing", "fileName")); drive.Datastore == "" {
		drive.Obstacle = "its file is in no datastore"
	}
	return drive
}

// diskOf extends the result of driveOf with a disk's capacity, mode, parents and obstacles.
func (r *reader) diskOf(d *element) vmware.Drive {
	drive, backing := r.driveOf(d), d.get("backing")
	drive.Capacity, drive.Mode = uint64(max(0, cmp.Or(d.number("capacityInBytes"), d.number("capacityInKB")<<10))), backing.str("diskMode")
	for p := backing.get("parent"); p != nil; p = p.get("parent") {
		datastore, path := splitFile(p.str("fileName"))
		drive.Parents = append(drive.Parents, datastore+"/"+path)
	}
	switch {
	case strings.Contains(backing.classOf(), "RawDisk"):
		drive.Obstacle = vmware.RawDevice
	case backing.get("keyId") != nil:
		drive.Obstacle = "it is encrypted; decrypt it by another storage policy"
	case backing.str("sharing") == "sharingMultiWriter":
		drive.Obstacle = vmware.SharedDisk
	}
	return drive
}

func (r *reader) addDisk(ctx context.Context, d *element) error {
	drive := r.diskOf(d)
	if datastore := d.ref("backing", "datastore"); drive.Obstacle == "" && datastore.id != "" {
		store, err := r.retrieve(ctx, datastore, "summary")
		if err != nil {
			return fmt.Errorf("its datastore: %w", err)
		}
		if kind := strings.ToLower(store.str("summary", "type")); strings.HasPrefix(kind, "vsan") || kind == "vvol" || kind == "pmem" {
			drive.Obstacle = fmt.Sprintf("it is on a datastore of the type %.20q, which serves no disk files; move the VM to VMFS or NFS, or export it as an OVA", kind)
		}
	}
	r.vm.Drives = append(r.vm.Drives, drive)
	return nil
}
