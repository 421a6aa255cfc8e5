package node

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/internal/passthrough"
	"ringo/node/drivervm"
	"ringo/node/errdefs"
	"ringo/node/storage/hostdisk"
	"ringo/node/store"
)

// ScreenDriver is the Driver of the PCI device that has the node's screen. It is never unbound.
const ScreenDriver = "screen"

// PCIDevice is a PCI function of the machine, or an entry of node.pci that matches none.
type PCIDevice struct {
	passthrough.Device
	Entry   *bundle.PCIDevice // of node.pci, or nil
	Missing bool              // of Device, only Address and Refusal are set
	VMs     []string          // whose definitions have it
}

// guestPCI is the host's devices as the node's other VMs see them. A driver VM gives its devices up while
// it restarts, and they must not go to another VM then.
type guestPCI struct {
	passthrough.Host // may be nil, without any Devices
	drivers          *drivervm.Manager
}

// Devices implements passthrough.Host.
func (h guestPCI) Devices() []passthrough.Device {
	if h.Host == nil {
		return nil
	}
	all := h.Host.Devices()
	for _, v := range h.drivers.VMs() {
		for i := range all {
			if d := &all[i]; d.Group == v.Devices[0].Group {
				d.Refusal = fmt.Sprintf("%s has its isolation group; reserve the group's devices, and restart the node", v.Name)
			}
		}
	}
	return all
}

func (n *Node) pciDevices() []passthrough.Device { return guestPCI{n.host.PCI, n.DriverVMs}.Devices() }

// PCIDevices lists the machine's PCI functions, and then the entries of node.pci that match none.
func (n *Node) PCIDevices() (all []PCIDevice) {
	tx := n.Config.Lock()
	defer tx.Unlock()
	own := n.Config.Node()
	for _, d := range n.pciDevices() {
		x := PCIDevice{Device: d, Entry: own.PCIFor(d.Address, d.Vendor, d.Product)}
		x.Remark = n.vfRemark(d, x.Entry)
		switch user := n.pciUser(tx, tx.Bundle(), d); {
		case user != "" && d.Refusal != "":
			x.Refusal += "; " + user
		case user != "":
			x.Refusal = user
		case x.Entry != nil && x.Entry.Use != bundle.UseVM:
			x.Refusal = cmp.Or(d.Refusal, "node.pci gives it the use "+string(x.Entry.Use))
		}
		all = append(all, x)
	}
	for i := range own.PCI {
		if e := &own.PCI[i]; !slices.ContainsFunc(all, func(d PCIDevice) bool { return d.Entry == e }) {
			_, why := n.VMs.FindPCI(e)
			all = append(all, PCIDevice{Address: e.Address, Refusal: why, Entry: e, Missing: true})
		}
	}
	for _, v := range n.VMs.List() {
		for _, a := range v.Latest().PCI {
			if i := slices.IndexFunc(all, func(d PCIDevice) bool { return d.Entry != nil && d.Entry.Name == a.Device }); i >= 0 {
				all[i].VMs = append(all[i].VMs, v.Name())
			}
		}
	}
	return all
}

// PCIChange is what SetPCI changes of an entry.
type PCIChange struct {
	Name string        // "" keeps it
	Use  bundle.PCIUse // "" is vm, unless the entry is one for virtual functions
	VFs  *int          // nil keeps them
}

// keys returns the pairs of settings.Tree.SetPCI.
func (c PCIChange) keys(d passthrough.Device, old bundle.PCIDevice) []string {
	name, use, vfs := cmp.Or(c.Name, old.Name), c.Use, old.VFs
	if c.VFs != nil {
		vfs = *c.VFs
	}
	switch {
	case use != "":
	case vfs != 0 && old.Use != bundle.UseDriverVM:
		use = bundle.UseNode
	case vfs != 0 || c.VFs != nil || old.Use == bundle.UseNode:
		use = cmp.Or(old.Use, bundle.UseNode)
	default:
		use = bundle.UseVM
	}
	if name == "" && c.VFs != nil { // no VM will name it
		name = "pf-" + strings.ReplaceAll(d.Address, ":", "-")
	}
	keys := []string{"name", name, "address", d.Address, "id", bundle.FormatPCIID(d.Vendor, d.Product), "use", string(use), "vfs", ""}
	if vfs != 0 {
		keys[len(keys)-1] = strconv.Itoa(vfs)
	}
	if use != bundle.UseDriverVM {
		keys = append(keys, "memory", "", "vcpus", "")
	}
	return keys
}

// SetPCI gives the device at an address an entry in node.pci, with the ID that it has now.
func (n *Node) SetPCI(address string, c PCIChange) error {
	all := n.pciDevices()
	i := slices.IndexFunc(all, func(d passthrough.Device) bool { return d.Address == address })
	if i < 0 {
		return fmt.Errorf("%w: this machine has no PCI device at %s; pci list shows them", errdefs.ErrNoDevice, address)
	}
	return n.editPCI(address, func(old bundle.PCIDevice) []string { return c.keys(all[i], old) })
}

// UnsetPCI removes the entry with an address from node.pci.
func (n *Node) UnsetPCI(address string) error { return n.editPCI(address, nil) }

// editPCI changes the entry with an address, or with nil keys removes it.
func (n *Node) editPCI(address string, keys func(old bundle.PCIDevice) []string) error {
	return n.Editor.Change(func(t *settings.Tree) error {
		entries, old := n.Config.Node().PCI, bundle.PCIDevice{}
		i := slices.IndexFunc(entries, func(e bundle.PCIDevice) bool { return e.Address == address })
		switch {
		case keys == nil && i < 0:
			return fmt.Errorf("%w: node.pci has no entry for %s", errdefs.ErrNoDevice, address)
		case keys == nil:
			t.DeletePCI(i)
			return nil
		case i >= 0:
			old = entries[i]
		}
		t.SetPCI(i, keys(old)...)
		return nil
	})
}

// pciUser says what the node, with the settings b, needs a device for; "" if for nothing. b may be nil.
func (n *Node) pciUser(tx store.Tx, b *bundle.Bundle, d passthrough.Device) string {
	if d.Driver == ScreenDriver {
		return "the node's screen is on it; make another card the primary one in the firmware's setup"
	}
	if b == nil {
		return ""
	}
	for _, v := range n.DriverVMs.VMs() { // its disks and ports have the address of its first device
		if slices.ContainsFunc(v.Devices, func(o passthrough.Device) bool { return o.Address == d.Address }) {
			d = v.Devices[0]
		}
	}
	for _, c := range n.Networks.NICs() {
		for _, w := range b.Networks {
			if c.PCI == d.Address && (slices.Contains(w.Uplinks, c.Name) || slices.Contains(w.Uplinks, c.MAC.String())) {
				return fmt.Sprintf("network %s has its NIC %s", w.Name, c.Name)
			}
		}
	}
	for _, s := range b.SANs {
		if n.SAN.HBAs.Fabric.Reaches(d.Address, s.WWPNs) {
			return fmt.Sprintf("SAN %s has paths through it", s.Name)
		}
	}
	vms := n.VMs.DiskUsers(tx)
	for i := range b.VMs {
		vms = append(vms, &b.VMs[i])
	}
	for _, k := range n.Disks.List() {
		if k.PCI != d.Address {
			continue
		}
		switch user := n.Disks.UserOf(k.Name, b, vms); user {
		case "":
		case hostdisk.BootUser:
			return "the node boots from its disk " + k.Name
		default:
			return fmt.Sprintf("its disk %s is used by %s", k.Name, user)
		}
	}
	return n.usbUser(d.Address)
}

// checkPCI refuses the new entries of node.pci that would take a device from the node.
func (n *Node) checkPCI(tx store.Tx, next *bundle.Bundle) error {
	last := tx.Bundle()
	for _, d := range n.pciDevices() {
		e, was := next.Node.PCIFor(d.Address, d.Vendor, d.Product), last.Node.PCIFor(d.Address, d.Vendor, d.Product)
		if e != nil && e.VFs != 0 && (was == nil || was.VFs != e.VFs || was.Use != e.Use) {
			if err := n.checkVFs(d, e); err != nil {
				return fmt.Errorf("node.pci: %s at %s: vfs: %w: %v", e.Name, e.Address, bundle.ErrValue, err)
			}
		}
		switch {
		case e == nil || was != nil && was.Use == e.Use:
		case d.PF != "" && (e.Use == bundle.UseDriverVM || e.Use == bundle.UseNode):
			return fmt.Errorf("node.pci: %s at %s: %w: virtual functions are for VMs", e.Name, e.Address, bundle.ErrValue)
		case !e.Reserves():
		case e.Use == bundle.UseDriverVM && !drivervm.Drives(d.Class):
			return fmt.Errorf("node.pci: %s at %s: %w: driver VMs are for NICs and for SCSI, SAS, RAID and Fibre Channel adapters", e.Name, e.Address, bundle.ErrValue)
		case e.Use != bundle.UseDriverVM || d.Driver != "":
			if user := cmp.Or(n.pciUser(tx, next, d), n.pciUser(tx, last, d)); user != "" {
				return fmt.Errorf("node.pci: %s at %s is %w: %s", e.Name, e.Address, errdefs.ErrInUse, user)
			}
		}
	}
	return nil
}

// unbindStored takes the devices of the stored node.pci from Ringo's own drivers, at the node's start.
func (n *Node) unbindStored() {
	tx := n.Config.Lock()
	defer tx.Unlock()
	n.unbindPCI(tx, true)
}

// unbindPCI takes the devices of node.pci from Ringo's own drivers. The devices that the bundle names never had a
// driver, but the stored entries are known only after the drivers have started. A device goes to a driver VM, or leaves
// the driver that serves its virtual functions, only at the node's start.
func (n *Node) unbindPCI(tx store.Tx, starting bool) {
	b := tx.Bundle()
	for _, d := range n.pciDevices() {
		e := b.Node.PCIFor(d.Address, d.Vendor, d.Product)
		if !e.Reserves() || d.Driver == "" || (e.Use == bundle.UseDriverVM || d.VFs != 0) && !starting {
			continue
		}
		var err error
		if user := n.pciUser(tx, b, d); user != "" && (e.Use != bundle.UseDriverVM || d.Driver == ScreenDriver) {
			err = errors.New(user)
		} else if err = n.Disks.RemoveBehind(d.Address); err == nil {
			n.Networks.RemoveNICs(d.Address)
			err = n.host.Unbind(d.Address)
		}
		if err != nil {
			n.Log.Errorf("node.pci: %s at %s stays with the driver %s: %v", e.Name, d.Address, d.Driver, err)
		} else {
			n.Log.Infof("node.pci: %s at %s was taken from the driver %s", e.Name, d.Address, d.Driver)
		}
	}
}
