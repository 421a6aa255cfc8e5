package vsphere

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringo/api/errcode/remedy"
	"ringo/config/vmimport"
	"ringo/config/vmware"
)

// VM is the server's description of a VM. Running or having snapshots does not count as an obstacle here.
type VM struct {
	vmware.VM
	HasTools bool // VMware Tools run, so ShutDown can work
	// NoShutdown says why an import must not shut the VM down, and what to do instead. It is "" for an ordinary
	// VM.
	NoShutdown string
	Snapshots  []Snapshot
}

// Power states.
const (
	poweredOn  = "poweredOn"
	poweredOff = "poweredOff"
)

// maxDevices exceeds the number of devices that a vSphere VM can have.
const maxDevices = 1024

// reader converts the properties of one VM.
type reader struct {
	*Session
	vm               *VM
	source, settings *element // all properties, and config
	devices          []*element
}

// Read returns a VM as it is now.
func (s *Session) Read(ctx context.Context, e Entry) (*VM, error) {
	source, err := s.retrieve(ctx, e.ref, "name", "config", "runtime", "snapshot", "guest.toolsRunningStatus", "guest.hostName", "guest.ipAddress", "guest.net")
	if err != nil {
		return nil, err
	}
	c, power, connection := source.get("config"), source.str("runtime", "powerState"), source.str("runtime", "connectionState")
	if c == nil || connection != "" && connection != "connected" {
		return nil, fmt.Errorf("the server cannot read the VM, which is %.40q", cmp.Or(connection, "without a configuration"))
	}
	vm := &VM{HasTools: source.str("guest.toolsRunningStatus") == "guestToolsRunning",
		Running: power == poweredOn, Name: unescape(source.str("name")), Annotation: c.str("annotation"), GuestID: c.str("guestId"), UUID: c.str("uuid"),
		VCPUs: c.number("hardware", "numCPU"), Memory: uint64(uint32(c.number("hardware", "memoryMB"))) << 20, EFI: c.str("firmware") == "efi", Settings: map[string]string{}}
	r := &reader{s, vm, source, c, c.get("hardware").all("device")}
	if len(r.devices) > maxDevices {
		return nil, fmt.Errorf("the VM has more than %d devices", maxDevices)
	}
	vm.CoresPerSocket = c.number("hardware", "numCoresPerSocket")
	vm.HardwareVersion, _ = strconv.Atoi(strings.TrimPrefix(c.str("version"), "vmx-"))
	for _, o := range c.all("extraConfig") {
		vm.Settings[strings.ToLower(o.str("key"))] = o.str("value")
	}
	if power != poweredOn && power != poweredOff {
		vm.Refuse("the VM is suspended; resume it, and shut its guest down")
	}
	vm.Snapshots = snapshotsOf(source.get("snapshot").all("rootSnapshotList"))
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

func label(d *element) string { return cmp.Or(d.str("deviceInfo", "label"), "device "+d.str("key")) }

func startsConnected(d *element) bool {
	return d.get("connectable") == nil || d.is("connectable", "startConnected")
}

func (r *reader) device(key string) *element {
	if i := slices.IndexFunc(r.devices, func(d *element) bool { return d.str("key") == key }); i >= 0 {
		return r.devices[i]
	}
	return nil
}

func (r *reader) addDevice(ctx context.Context, d *element) error {
	switch strings.TrimPrefix(d.class, "Virtual") {
	case "Disk":
		return r.addDisk(ctx, d)
	case "Cdrom":
		if d.classOf("backing") == "VirtualCdromIsoBackingInfo" {
			drive := r.driveOf(d)
			drive.CD = true
			if !startsConnected(d) {
				drive.Obstacle = vmware.DisconnectedCD
			}
			r.vm.Drives = append(r.vm.Drives, drive)
		}
	case "SriovEthernetCard":
		r.addNIC(ctx, d)
		r.vm.Note("the SR-IOV adapter %.40q becomes an emulated NIC", label(d))
	case "EthernetCard", "E1000", "E1000e", "PCNet32", "Vmxnet", "Vmxnet2", "Vmxnet3", "Vmxnet3Vrdma":
		r.addNIC(ctx, d)
	case "TPM":
		r.vm.TPM = true
	case "PCIPassthrough", "SCSIPassthrough", "USB":
		r.vm.Passthrough = append(r.vm.Passthrough, label(d))
	case "NVDIMM":
		r.vm.Refuse("the persistent memory %.40q cannot be copied; remove it from the VM", label(d))
	case "MachineVideoCard":
		r.set("mks.enable3d", d.is("enable3DSupport"))
	case "WDT", "PrecisionClock", "SerialPort", "ParallelPort", "Floppy", "SoundCard", "Ensoniq1371", "HdAudioCard", "SoundBlaster16":
		r.vm.OtherDevices = append(r.vm.OtherDevices, label(d))
	default:
		if d.get("macAddress") != nil { // a newer kind of adapter
			r.addNIC(ctx, d)
		}
	}
	return nil
}

// set sets an advanced setting to true if on is true.
func (r *reader) set(key string, on bool) {
	if on {
		r.vm.Settings[key] = "true"
	}
}

// readFeatures copies the VM's feature properties into its settings, under the keys that a .vmx file uses.
func (r *reader) readFeatures() {
	c := r.settings
	r.set("vhv.enable", c.is("nestedHVEnabled"))
	r.set("windows.vbs.enabled", c.is("flags", "vbsEnabled"))
	r.set("vvtd.enable", c.is("flags", "vvtdEnabled"))
	r.set("disk.enableuuid", c.is("flags", "diskUuidEnabled"))
	r.set("vpmc.enable", c.is("vPMCEnabled"))
	r.set("sev.enable", c.is("sevEnabled"))
	r.set("sgx.epcsize", c.number("sgxInfo", "epcSize") > 0)
	r.set("sched.cpu.min", c.number("cpuAllocation", "reservation") > 0)
	r.set("tools.synctime", c.is("tools", "syncTimeWithHost"))
}

func (r *reader) readBootOptions() {
	o := r.settings.get("bootOptions")
	r.vm.SecureBoot = o.is("efiSecureBootEnabled")
	order := o.all("bootOrder")
	for _, b := range order[:min(len(order), maxDevices)] {
		switch strings.TrimPrefix(b.class, "VirtualMachineBootOptionsBootable") {
		case "CdromDevice":
			r.vm.BootOrder = append(r.vm.BootOrder, vmware.BootCD)
		case "EthernetDevice":
			r.vm.BootOrder = append(r.vm.BootOrder, vmware.BootNetwork)
		case "DiskDevice":
			r.vm.BootOrder = append(r.vm.BootOrder, vmware.BootDisk)
			if d := r.device(b.str("deviceKey")); d != nil {
				r.vm.BootDisks = append(r.vm.BootDisks, r.driveOf(d).Slot())
			}
		}
	}
}

// readProperties takes the vApp properties of a VM that has been getting them.
func (r *reader) readProperties() {
	app := r.settings.get("vAppConfig")
	transports := app.all("ovfEnvironmentTransport")
	if len(transports) == 0 || app.get("property") == nil {
		return
	}
	if !slices.ContainsFunc(transports, func(t *element) bool { return strings.Contains(t.text, "iso") }) {
		r.vm.Note("the guest gets its OVF properties on a CD, but has had them from VMware Tools, and may not look there")
	}
	for _, p := range app.all("property") {
		key, password := strings.Trim(p.str("classId")+"."+p.str("id")+"."+p.str("instanceId"), "."), strings.HasPrefix(p.str("type"), "password")
		text := cmp.Or(p.str("value"), p.str("defaultValue"))
		if password && text == "" {
			r.vm.Note("%s", r.vm.Advise(fmt.Sprintf("the server does not reveal the property %.80q", key), remedy.GiveProperty))
		}
		r.vm.Properties = append(r.vm.Properties, vmimport.Property{Key: key, Label: p.str("label"), Type: p.str("type"), Value: text, Configurable: true, Password: password})
	}
}

// ShutDown asks the guest to shut down, and waits until the VM is off or ctx ends. It never powers a VM off.
func (s *Session) ShutDown(ctx context.Context, e Entry) error {
	_, err := s.invoke(ctx, e.ref, "ShutdownGuest")
	if err == nil || isFault(err, "InvalidPowerState") { // it may have shut down by itself
		err = s.AwaitOff(ctx, e)
	}
	switch {
	case err == nil:
		return nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return errors.New("the guest has not shut down in time, and was not powered off")
	}
	return fmt.Errorf("shutdown of the guest: %w", err)
}

// AwaitOff waits until the VM is off, or ctx ends.
func (s *Session) AwaitOff(ctx context.Context, e Entry) error {
	for n := 0; ; n++ {
		p, err := s.retrieve(ctx, e.ref, "runtime.powerState")
		if err != nil || p.str("runtime.powerState") == poweredOff {
			return err
		}
		if err := s.pause(ctx, n); err != nil {
			return err
		}
	}
}
