package ovf

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/config/vmimport"
	"ringo/internal/limits"
)

// systemReader interprets the descriptor of one VM.
type systemReader struct {
	*Appliance
	envelope      *envelope
	vm            *virtualSystem
	hardware      *hardware
	configuration string // the default one
	items         []item // of that configuration
	usedDisks     map[*diskElement]bool

	// What is looked up for each device.
	properties map[string][]property // by the references to them
	adapters   []adapter             // VirtualBox's enabled ones, in the order of the NIC items
	hddOrder   []string              // VMware's
	kinds      []string              // controllerKind of each item
}

// readSystem interprets the descriptor.
func (a *Appliance) readSystem(e *envelope) error {
	systems := e.systems()
	switch {
	case len(systems) == 0:
		err := errors.New("it has no VirtualSystem, so it may be OVF 0.9 or a file of an oVirt storage domain; export the VM as an OVA")
		return errcode.WithRemedy(err, remedy.UploadDiskImage)
	case len(systems) > 1:
		return fmt.Errorf("it describes %d VMs, and an import takes one; export each VM by itself", len(systems))
	case len(systems[0].Hardware) == 0:
		return errors.New("it has no VirtualHardwareSection")
	}
	r := &systemReader{Appliance: a, envelope: e, vm: systems[0], hardware: &systems[0].Hardware[0], usedDisks: map[*diskElement]bool{}}
	if err := r.chooseItems(); err != nil {
		return err
	}
	r.index()
	a.System = vmimport.System{Name: cmp.Or(strings.TrimSpace(r.vm.Name), r.vm.ID), Annotation: r.vm.annotation(), VCPUs: 1, OS: r.vm.os()}
	a.IsFromVMware = r.vm.OS.VMware != ""
	r.readFirmware()
	for _, i := range r.inBootOrder() {
		if err := r.addItem(i); err != nil {
			return fmt.Errorf("item %.40q: %w", i.InstanceID, err)
		}
	}
	if a.Memory == 0 {
		return errors.New("it has no item for the memory")
	}
	r.addDisksWithoutItem()
	r.readFirstBootDevice()
	if err := r.readProperties(); err != nil {
		return err
	}
	r.noteLosses()
	return nil
}

// chooseItems selects the hardware items of the default configuration. It drops items that only set a minimum or
// maximum.
func (r *systemReader) chooseItems() error {
	h, configurations := r.hardware, r.envelope.Configurations
	if len(configurations) > 0 {
		r.configuration = configurations[max(0, slices.IndexFunc(configurations, func(c configuration) bool { return c.Default.isTrue() }))].ID
	}
	all := slices.DeleteFunc(slices.Concat(h.Items, h.Storage, h.Ethernet), func(i item) bool {
		return i.Bound == "min" || i.Bound == "max" || i.Configurations != "" && !r.isChosen(i.Configurations)
	})
	if len(all) > limits.OVFDevices {
		return fmt.Errorf("it has %d devices, and at most %d are read", len(all), limits.OVFDevices)
	}
	for _, i := range all {
		i.InstanceID, i.Parent = strings.TrimSpace(cmp.Or(i.InstanceID, i.OVirtID)), strings.TrimSpace(i.Parent)
		// An item for one configuration replaces the general one with its ID.
		n := slices.IndexFunc(r.items, func(o item) bool {
			return i.InstanceID != "" && o.InstanceID == i.InstanceID && o.ResourceType == i.ResourceType && (o.Configurations == "") != (i.Configurations == "")
		})
		if n < 0 {
			r.items = append(r.items, i)
		} else if i.Configurations != "" {
			i.AllocationUnits = cmp.Or(i.AllocationUnits, r.items[n].AllocationUnits)
			r.items[n] = i
		}
	}
	disks := 0
	for _, i := range r.items {
		if i.isDisk() || i.isDrive() {
			disks++
		}
	}
	if disks = max(disks, len(r.envelope.Disks)); disks > limits.OVFDisks {
		return fmt.Errorf("it has %d disks and CDs, and at most %d are read; a VM has at most %d disks", disks, limits.OVFDisks, bundle.MaxAllDisks)
	}
	return nil
}

// index prepares what is looked up for each device, so that the work follows the descriptor's length.
func (r *systemReader) index() {
	r.indexProperties()
	r.adapters = slices.DeleteFunc(r.vm.VirtualBox.Adapters, func(a adapter) bool { return !a.Enabled.isTrue() })
	r.hddOrder = list(r.hardware.setting("bios.hddOrder"))
	for i := range r.items {
		r.kinds = append(r.kinds, controllerKind(&r.items[i]))
	}
}

// isChosen reports whether a list of configurations has the default one.
func (r *systemReader) isChosen(configurations string) bool {
	for c := range strings.FieldsSeq(configurations) {
		if c == r.configuration {
			return true
		}
	}
	return false
}

func (r *systemReader) addItem(i *item) (err error) {
	switch {
	case i.ResourceType == typeCPU:
		r.VCPUs = number(r.expand(i.VirtualQuantity), 0)
		if i.VirtualQuantity == "" {
			r.VCPUs = number(i.Sockets, 0) * number(i.Cores, 1) * number(i.Threads, 1)
		}
		r.CoresPerSocket = number(r.expand(i.CoresPerSocket), number(i.Cores, 0)*number(i.Threads, 1))
		if r.VCPUs < 1 {
			return fmt.Errorf("found %.40q, expected a number of CPUs", i.VirtualQuantity)
		}
	case i.ResourceType == typeMemory:
		r.Memory, err = parseBytes(r.expand(i.VirtualQuantity), cmp.Or(i.AllocationUnits, "megabytes"))
	case i.ResourceType == typeNIC:
		r.addNIC(i)
	case i.isDisk():
		return r.addDisk(i)
	case i.isDrive():
		return r.addDrive(i)
	}
	return err
}

func (r *systemReader) addNIC(i *item) {
	const oVirtVirtio = "3"
	nic, adapter := vmimport.NIC{Network: strings.TrimSpace(i.Connection), Model: bundle.ModelE1000e}, adapter{}
	if len(r.NICs) < len(r.adapters) {
		adapter = r.adapters[len(r.NICs)]
	}
	if kind := fold(i.ResourceSubType); kind == oVirtVirtio || strings.Contains(kind+fold(adapter.Type), "virtio") {
		nic.Model = bundle.ModelVirtio
	} else if strings.HasPrefix(kind, "vmxnet") || strings.HasPrefix(kind, "e1000") || strings.HasPrefix(kind, "pcnet") {
		slot := (&hardware{Config: i.Config}).setting("slotInfo.pciSlotNumber")
		nic.Device = vmimport.VMwareNIC(kind, number(slot, 0))
	}
	if name := strings.TrimSpace(i.ElementName); len(r.hardware.Xen) > 0 && name != "" { // in Xen's descriptors, Connection is only a UUID
		nic.Network = name
	}
	// Workstation and VirtualBox use these names for isolated networks.
	nic.Isolated = slices.Contains([]string{"hostonly", "hostonlynetwork", "host-only", "internal", "pvn"}, fold(nic.Network))
	if name := cmp.Or(adapter.InternalNetwork.Name, adapter.HostOnlyInterface.Name); nic.Isolated && name != "" {
		nic.Network, nic.Alias = nic.Network+"-"+name, nic.Network
	}
	nic.Disconnected = i.AutomaticAllocation.isFalse() || i.Linked.isFalse() || i.IsPlugged.isFalse() || adapter.Cable.isFalse()
	if nic.Disconnected {
		r.note("NIC %d, in %.80q, was disconnected", len(r.NICs), nic.Network)
	}
	r.NICs = append(r.NICs, nic)
}

// windowsIDs are the values of CIM_OperatingSystem.OSType for Windows from 2000 on.
var windowsIDs = []int{58, 67, 69, 70, 71, 72, 73, 74, 75, 76, 77, 103, 105, 111, 112, 113, 114, 115, 116, 117, 120, 121, 122}

// os trusts a vendor's own name for the guest before the description, and that before the number.
func (v *virtualSystem) os() bundle.OS {
	name := fold(cmp.Or(v.OS.VMware, v.OS.VirtualBox))
	if strings.HasPrefix(name, "win") || name == "" && (strings.Contains(fold(v.OS.Description), "windows") || slices.Contains(windowsIDs, number(v.OS.ID, 0))) {
		return bundle.OSWindows
	}
	return bundle.OSLinux
}

func (v *virtualSystem) annotation() string {
	var all []string
	for _, text := range []string{v.Annotation, v.VirtualBoxDescription, v.Description, v.Comment} {
		if text = strings.TrimSpace(text); text != "" && !slices.Contains(all, text) {
			all = append(all, text)
		}
	}
	return strings.Join(all, "\n")
}
