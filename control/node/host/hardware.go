package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/control/volume"
	"ringo/internal/limits"
	"ringo/internal/pcinames"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/log"
	"ringo/node/storage/hostdisk"
)

// pciClasses name the classes of devices by base class and subclass, or by base class alone (PCI Code
// and ID Assignment Specification 1.16, chapter 1).
var (
	pciClasses = map[uint32]string{
		0x0100: "SCSI", 0x0101: "IDE", 0x0104: "RAID", 0x0106: "SATA", 0x0107: "SAS", 0x0108: "NVMe", 0x0200: "Ethernet", 0x0207: "InfiniBand",
		0x0401: "audio", 0x0403: "audio", 0x0c03: "USB", 0x0c04: "Fibre Channel", 0x0c05: "SMBus", 0x0c06: "InfiniBand",
	}
	pciBaseClasses = map[uint32]string{
		0x01: "storage", 0x02: "network", 0x03: "display", 0x04: "multimedia", 0x05: "memory", 0x06: "bridge", 0x07: "communication",
		0x08: "system", 0x09: "input", 0x0b: "processor", 0x0c: "serial bus", 0x0d: "wireless", 0x10: "encryption", 0x11: "signal processing", 0x12: "accelerator",
	}
)

// DescribePCI lists a node's PCI devices.
func DescribePCI(n *node.Node) (all []v1.PCIDevice) {
	devices := n.PCIDevices()
	var ids []pcinames.ID
	for _, d := range devices {
		ids = append(ids, pcinames.ID{Vendor: d.Vendor, Product: d.Product})
	}
	names := pcinames.Lookup(ids...)
	for i, d := range devices {
		x := v1.PCIDevice{Address: d.Address, Missing: d.Missing, Driver: d.Driver, Owner: d.Owner, VMs: d.VMs, Refusal: d.Refusal}
		x.PF = d.PF
		x.VFs = d.VFs
		x.MaxVFs = d.MaxVFs
		x.Remark = d.Remark
		if e := d.Entry; e != nil {
			x.Name = e.Name
			x.Use = string(e.Use)
			x.ID = e.ID
			x.WantedVFs = e.VFs
		}
		if !d.Missing {
			x.ID = bundle.FormatPCIID(d.Vendor, d.Product)
			x.Class = fmt.Sprintf("%06x", d.Class)
			x.Group = new(d.Group)
			x.Reset = string(d.Reset)
			x.Kind = cmp.Or(pciClasses[d.Class>>8], pciBaseClasses[d.Class>>16], "other")
			x.Product = names[ids[i]]
		}
		all = append(all, x)
	}
	return all
}

// scanPatience is how long the list of disks waits for a SAN's slow portal.
const scanPatience = 2 * time.Second

// Disks lists the host's disks with their partitions, and the LUNs of its SANs.
func (h *Host) Disks(ctx context.Context) []v1.Disk {
	ctx, cancel := context.WithTimeout(ctx, scanPatience)
	defer cancel()
	unused := h.Node.UnusedLUNs(ctx)
	all := describeDisks(append(h.Node.Devices(), unused...))
	bad := h.Node.Pools.BadBlocks()
	for _, d := range h.DiskHealth() {
		if i := slices.IndexFunc(all, func(x v1.Disk) bool { return x.Name == d.Name }); i >= 0 {
			all[i].IO, all[i].SMART, all[i].BadBlocks = d.IO, d.SMART, bad[d.Name]
		}
	}
	return all
}

// DiskHealth lists the host's disks with only their names, I/O statistics and SMART data. It never waits for a
// disk.
func (h *Host) DiskHealth() (all []v1.Disk) {
	for _, r := range h.Node.DiskReadings() {
		d := v1.Disk{Name: r.Name, IO: volume.DescribeIO(r.Latency)}
		if !r.Read.IsZero() {
			d.SMART = &v1.SMART{Read: r.Read, Failing: r.Failure != "", Findings: r.Findings, Attributes: []v1.SMARTAttribute{}}
			for _, a := range r.Attributes {
				d.SMART.Attributes = append(d.SMART.Attributes, v1.SMARTAttribute{Name: a.Name, Value: a.Value, ID: int(a.ID), Normalized: int(a.Normalized), Worst: int(a.Worst)})
			}
		}
		all = append(all, d)
	}
	return all
}

// SANs logs in to each SAN's portals, and returns the LUNs that this node can see.
func (h *Host) SANs(ctx context.Context) (all []v1.SANStatus) {
	for _, s := range h.Node.SAN.Scan(ctx) {
		all = append(all, v1.SANStatus{Name: s.Name, Portals: volume.DescribePaths(s.Portals), LUNs: describeDisks(s.LUNs)})
	}
	return all
}

func describeDisks(devices []hostdisk.Device) (all []v1.Disk) {
	for _, d := range devices {
		all = append(all, v1.Disk{
			Name: d.Name, Stable: d.Stable, Size: d.Info.Size, Driver: d.Driver, ReadOnly: d.Info.ReadOnly, User: d.User, Slot: d.Slot, Light: d.HasLight,
			Model: log.Printable(d.Info.Model), Serial: log.Printable(d.Info.Serial), Label: log.Printable(d.Label), Paths: volume.DescribePaths(d.Paths),
		})
	}
	return all
}

// DriverVMs lists the node's driver VMs.
func (h *Host) DriverVMs() (all []v1.DriverVM) {
	for _, v := range h.Node.DriverVMs.VMs() {
		s := v.Status()
		x := v1.DriverVM{Name: v.Name, Linux: v.Pack.Release, Memory: v.Memory, VCPUs: v.VCPUs, Ready: s.Ready, Failures: s.Failures}
		for _, d := range v.Devices {
			x.Devices, x.Drivers = append(x.Devices, d.Address), append(x.Drivers, v.Pack.Driver(d.Vendor, d.Product))
		}
		if s.Failure != nil {
			x.LastFailure = s.Failure.Error()
		}
		all = append(all, x)
	}
	return all
}

// RestartDriverVM destroys a driver VM, as a crash would.
func (h *Host) RestartDriverVM(name string) error {
	for _, v := range h.Node.DriverVMs.VMs() {
		if v.Name == name {
			v.Restart(errors.New("an administrator has restarted it"))
			return nil
		}
	}
	return fmt.Errorf("%w: there is no driver VM %s; driver list shows them", errdefs.ErrNoDevice, limits.Quote(name))
}
