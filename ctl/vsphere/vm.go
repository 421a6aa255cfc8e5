package vsphere

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/vmware/govmomi/object"
	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"ringo/config/vmimport"
	"ringo/ctl/vmware"
)

// VM is what the server says of a VM. That it runs is not among its obstacles.
type VM struct {
	vmware.VM
	HasTools bool // VMware Tools run, so ShutDown can work
	// NoShutdown is why an import must not shut the VM down, with the remedy; "" for an ordinary VM.
	NoShutdown string
}

// reader converts the properties of one VM.
type reader struct {
	*Session
	vm      *VM
	source  mo.VirtualMachine
	devices object.VirtualDeviceList
}

// Read returns a VM as it is now.
func (s *Session) Read(ctx context.Context, e Entry) (*VM, error) {
	r := &reader{Session: s}
	if err := s.retrieve(ctx, e.ref, &r.source, "name", "config", "runtime", "snapshot",
		"guest.toolsRunningStatus", "guest.hostName", "guest.ipAddress", "guest.net"); err != nil {
		return nil, err
	}
	c, state := r.source.Config, r.source.Runtime
	if c == nil || state.ConnectionState != "" && state.ConnectionState != types.VirtualMachineConnectionStateConnected {
		return nil, fmt.Errorf("the server cannot read the VM, which is %.40s", cmp.Or(string(state.ConnectionState), "without a configuration"))
	}
	vm := &VM{VM: vmware.VM{
		Running: state.PowerState == types.VirtualMachinePowerStatePoweredOn,
		Name:    unescape(r.source.Name), Annotation: c.Annotation, GuestID: c.GuestId, UUID: c.Uuid, VCPUs: int(c.Hardware.NumCPU),
		Memory: uint64(c.Hardware.MemoryMB) << 20, EFI: c.Firmware == string(types.GuestOsDescriptorFirmwareTypeEfi), Settings: map[string]string{},
	}}
	r.vm, r.devices = vm, c.Hardware.Device
	vm.HasTools = r.source.Guest != nil && r.source.Guest.ToolsRunningStatus == string(types.VirtualMachineToolsRunningStatusGuestToolsRunning)
	vm.HardwareVersion, _ = strconv.Atoi(strings.TrimPrefix(c.Version, "vmx-"))
	for _, o := range c.ExtraConfig {
		vm.Settings[strings.ToLower(o.GetOptionValue().Key)] = fmt.Sprint(o.GetOptionValue().Value)
	}
	if state.PowerState == types.VirtualMachinePowerStateSuspended {
		vm.Refuse("the VM is suspended; resume it, and shut its guest down")
	}
	if snapshots := r.source.Snapshot; snapshots != nil && len(snapshots.RootSnapshotList) > 0 {
		vm.Refuse("the VM has snapshots, beginning with %.80q; delete them all, which keeps its present state", unescape(snapshots.RootSnapshotList[0].Name))
	}
	for _, d := range r.devices {
		if err := r.addDevice(ctx, d); err != nil {
			return nil, fmt.Errorf("%.80q: %w", label(d), err)
		}
	}
	r.readRole()
	r.readFeatures()
	r.readBootOptions()
	r.readProperties()
	return vm, nil
}

func label(d types.BaseVirtualDevice) string {
	if info := d.GetVirtualDevice().DeviceInfo; info != nil {
		return info.GetDescription().Label
	}
	return fmt.Sprint("device ", d.GetVirtualDevice().Key)
}

func isTrue(b *bool) bool { return b != nil && *b }

func startsConnected(d *types.VirtualDevice) bool {
	return d.Connectable == nil || d.Connectable.StartConnected
}

func (r *reader) addDevice(ctx context.Context, device types.BaseVirtualDevice) error {
	switch d := device.(type) {
	case *types.VirtualDisk:
		return r.addDisk(ctx, d)
	case *types.VirtualCdrom:
		if iso, ok := d.Backing.(*types.VirtualCdromIsoBackingInfo); ok {
			drive := r.driveOf(&d.VirtualDevice, iso.FileName)
			if drive.CD = true; !startsConnected(&d.VirtualDevice) {
				drive.Obstacle = vmware.DisconnectedCD
			}
			r.vm.Drives = append(r.vm.Drives, drive)
		}
	case types.BaseVirtualEthernetCard:
		r.addNIC(ctx, d.GetVirtualEthernetCard())
		if _, ok := d.(*types.VirtualSriovEthernetCard); ok {
			r.vm.Note("the SR-IOV adapter %.40q becomes an emulated NIC", label(device))
		}
	case *types.VirtualTPM:
		r.vm.TPM = true
	case *types.VirtualPCIPassthrough, *types.VirtualSCSIPassthrough, *types.VirtualUSB:
		r.vm.Passthrough = append(r.vm.Passthrough, label(d))
	case *types.VirtualNVDIMM:
		r.vm.Refuse("the persistent memory %.40q cannot be copied; remove it from the VM", label(d))
	case *types.VirtualMachineVideoCard:
		r.set("mks.enable3d", isTrue(d.Enable3DSupport))
	case *types.VirtualWDT, *types.VirtualPrecisionClock, *types.VirtualSerialPort, *types.VirtualParallelPort, *types.VirtualFloppy, types.BaseVirtualSoundCard:
		r.vm.OtherDevices = append(r.vm.OtherDevices, label(d))
	}
	return nil
}

// driveOf locates a disk or a CD drive, and its file.
func (r *reader) driveOf(d *types.VirtualDevice, file string) vmware.Drive {
	drive := vmware.Drive{Controller: vmware.SCSI, Path: file}
	if d.UnitNumber != nil {
		drive.Unit = int(*d.UnitNumber)
	}
	controller := r.devices.FindByKey(d.ControllerKey)
	if c, ok := controller.(types.BaseVirtualController); ok {
		drive.Bus = int(c.GetVirtualController().BusNumber)
	}
	switch c := controller.(type) {
	case *types.VirtualIDEController:
		drive.Controller = vmware.IDE
	case types.BaseVirtualSATAController:
		drive.Controller = vmware.SATA
	case *types.VirtualNVMEController:
		drive.Controller = vmware.NVMe
	case types.BaseVirtualSCSIController:
		if sharing := c.GetVirtualSCSIController().SharedBus; sharing != "" && sharing != types.VirtualSCSISharingNoSharing {
			drive.Obstacle = vmware.SharedDisk
		}
	}
	if p := new(object.DatastorePath); p.FromString(file) && p.Datastore != "" {
		drive.Datastore, drive.Path = p.Datastore, p.Path
	} else {
		drive.Obstacle = "its file is in no datastore"
	}
	return drive
}

func (r *reader) addDisk(ctx context.Context, d *types.VirtualDisk) error {
	var file types.VirtualDeviceFileBackingInfo
	if b, ok := d.Backing.(types.BaseVirtualDeviceFileBackingInfo); ok {
		file = *b.GetVirtualDeviceFileBackingInfo()
	}
	drive := r.driveOf(&d.VirtualDevice, file.FileName)
	drive.Capacity = uint64(cmp.Or(d.CapacityInBytes, d.CapacityInKB<<10))
	drive.Mode = diskMode(d.Backing)
	obstacle := backingObstacle(d.Backing)
	if obstacle == "" && file.Datastore != nil {
		var store mo.Datastore
		if err := r.retrieve(ctx, *file.Datastore, &store, "summary"); err != nil {
			return fmt.Errorf("its datastore: %w", err)
		}
		if kind := strings.ToLower(store.Summary.Type); strings.HasPrefix(kind, "vsan") || kind == "vvol" || kind == "pmem" {
			obstacle = fmt.Sprintf("it is on a %.20s datastore, which serves no disk files; move the VM to VMFS or NFS, or export it as an OVA", store.Summary.Type)
		}
	}
	drive.Obstacle = cmp.Or(obstacle, drive.Obstacle)
	r.vm.Drives = append(r.vm.Drives, drive)
	return nil
}

func diskMode(backing types.BaseVirtualDeviceBackingInfo) string {
	switch b := backing.(type) {
	case *types.VirtualDiskFlatVer2BackingInfo:
		return b.DiskMode
	case *types.VirtualDiskSparseVer2BackingInfo:
		return b.DiskMode
	}
	return ""
}

func backingObstacle(backing types.BaseVirtualDeviceBackingInfo) string {
	const delta = "it is a delta disk of a snapshot or a linked clone; delete the snapshots and consolidate the disks, or make a full clone"
	switch b := backing.(type) {
	case *types.VirtualDiskFlatVer2BackingInfo:
		switch {
		case b.KeyId != nil:
			return "it is encrypted; decrypt it by another storage policy"
		case b.Parent != nil:
			return delta
		case b.Sharing == string(types.VirtualDiskSharingSharingMultiWriter):
			return vmware.SharedDisk
		}
	case *types.VirtualDiskSeSparseBackingInfo:
		if b.Parent != nil {
			return delta
		}
		return "it has the format SEsparse; clone the VM with thin disks"
	case *types.VirtualDiskRawDiskMappingVer1BackingInfo, *types.VirtualDiskRawDiskVer2BackingInfo, *types.VirtualDiskPartitionedRawDiskVer2BackingInfo:
		return vmware.RawDevice
	}
	return "" // its descriptor decides
}

// set turns an advanced setting on, if a property says so.
func (r *reader) set(key string, on bool) {
	if on {
		r.vm.Settings[key] = "true"
	}
}

// readFeatures gives properties the keys that they have in a .vmx file.
func (r *reader) readFeatures() {
	c := r.source.Config
	r.set("vhv.enable", isTrue(c.NestedHVEnabled))
	r.set("windows.vbs.enabled", isTrue(c.Flags.VbsEnabled))
	r.set("vvtd.enable", isTrue(c.Flags.VvtdEnabled))
	r.set("disk.enableuuid", isTrue(c.Flags.DiskUuidEnabled))
	r.set("vpmc.enable", isTrue(c.VPMCEnabled))
	r.set("sev.enable", isTrue(c.SevEnabled))
	r.set("sgx.epcsize", c.SgxInfo != nil && c.SgxInfo.EpcSize > 0)
	r.set("tools.synctime", c.Tools != nil && isTrue(c.Tools.SyncTimeWithHost))
}

func (r *reader) readBootOptions() {
	o := r.source.Config.BootOptions
	if o == nil {
		return
	}
	r.vm.SecureBoot = isTrue(o.EfiSecureBootEnabled)
	for _, device := range o.BootOrder {
		switch b := device.(type) {
		case *types.VirtualMachineBootOptionsBootableCdromDevice:
			r.vm.BootOrder = append(r.vm.BootOrder, vmware.BootCD)
		case *types.VirtualMachineBootOptionsBootableEthernetDevice:
			r.vm.BootOrder = append(r.vm.BootOrder, vmware.BootNetwork)
		case *types.VirtualMachineBootOptionsBootableDiskDevice:
			r.vm.BootOrder = append(r.vm.BootOrder, vmware.BootDisk)
			if d := r.devices.FindByKey(b.DeviceKey); d != nil {
				r.vm.BootDisks = append(r.vm.BootDisks, r.driveOf(d.GetVirtualDevice(), "").Slot())
			}
		}
	}
}

// readProperties takes the vApp properties of a VM that has been getting them.
func (r *reader) readProperties() {
	if r.source.Config.VAppConfig == nil {
		return
	}
	app := r.source.Config.VAppConfig.GetVmConfigInfo()
	if len(app.OvfEnvironmentTransport) == 0 || len(app.Property) == 0 {
		return
	}
	if !strings.Contains(strings.Join(app.OvfEnvironmentTransport, " "), "iso") {
		r.vm.Note("the guest gets its OVF properties on a CD, but has had them from VMware Tools, and may not look there")
	}
	for _, p := range app.Property {
		key, password := strings.Trim(p.ClassId+"."+p.Id+"."+p.InstanceId, "."), strings.HasPrefix(p.Type, "password")
		value := cmp.Or(p.Value, p.DefaultValue)
		if password && value == "" {
			r.vm.Note("the server does not reveal the property %.80q; give it with --property if the guest needs it again", key)
		}
		r.vm.Properties = append(r.vm.Properties, vmimport.Property{Key: key, Label: p.Label, Type: p.Type, Value: value, Configurable: true, Password: password})
	}
}

// ShutDown asks the guest to shut down, and waits until the VM is off or ctx ends. It never powers a VM off.
func (s *Session) ShutDown(ctx context.Context, e Entry) error {
	err := s.call(ctx, object.NewVirtualMachine(s.client, e.ref).ShutdownGuest)
	for err == nil {
		var vm mo.VirtualMachine
		if err = s.retrieve(ctx, e.ref, &vm, "runtime.powerState"); err == nil {
			if vm.Runtime.PowerState == types.VirtualMachinePowerStatePoweredOff {
				return nil
			}
			err = sleep(ctx, s.config.Retry)
		}
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return errors.New("the guest has not shut down in time, and was not powered off")
	}
	return fmt.Errorf("shutdown of the guest: %w", err)
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
