package vms

import (
	"cmp"
	"fmt"
	"slices"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/hv"
)

// Definition converts a VM's definition for the API.
func Definition(d *bundle.VM) v1.Definition {
	x := v1.Definition{
		Name: d.Name, Tags: d.Tags, Notes: d.Notes, Template: d.Template, Machine: d.Machine, Memory: d.Memory, VCPUs: d.VCPUs,
		MemoryMin: d.MemoryMin, MemoryMax: d.MemoryMax, MemoryGroup: d.MemoryGroup,
		MemoryHotAdd: string(d.MemoryHotAdd), Watchdog: string(d.Watchdog),
		VCPUsMax: d.VCPUsMax, Agent: d.Agent, Keyboard: d.Keyboard, Unattend: d.Unattend, CloudInitSlot: d.CloudInitSlot,
		CPUWeight: d.CPUWeight, CPUCap: d.CPUCap, Nested: d.Nested, FaultTolerant: d.FaultTolerant, SecondarySite: d.SecondarySite,
		Kernel: d.Kernel, Initrd: d.Initrd, Cmdline: d.Cmdline, BootProtocol: string(d.BootProtocol),
		Autostart: d.Autostart, StartOrder: d.StartOrder, StartDelay: d.StartDelay.Seconds(),
		OnCrash: string(d.OnCrash), OnPoweroff: string(d.OnPoweroff),
		Console: v1.DefinedConsole{Scrollback: d.Console.Scrollback, Device: string(d.Console.Device)},
		Clock:   string(d.Clock), ClockPause: string(d.ClockPause), CPUID: v1.DefinedCPUID{Baseline: d.CPUID.Baseline, Hide: d.CPUID.Hide}, DebugExit: d.DebugExit,
		Vsock: d.Vsock, UUID: d.UUID, OS: string(d.OS), Firmware: string(d.Firmware), SecureBoot: d.SecureBoot, BootOrder: d.BootOrder,
		Disks: []v1.DefinedDisk{}, NICs: []v1.DefinedNIC{},
	}
	// Defaults are left out, so that a client can make the VM static by removing its limits alone.
	if d.MemoryBuffer != bundle.DefaultMemoryBuffer {
		x.MemoryBuffer = new(d.MemoryBuffer)
	}
	if d.MemoryWeight != bundle.DefaultMemoryWeight {
		x.MemoryWeight = d.MemoryWeight
	}
	if d.SnapshotEvery != 0 {
		x.SnapshotEvery, x.SnapshotKeep = d.SnapshotEvery.String(), d.SnapshotKeep
	}
	x.DeleteProtection = d.DeleteProtection
	if d.ShutdownTimeout != 0 {
		x.ShutdownTimeout = d.ShutdownTimeout.String()
	}
	if d.ClockOffset != 0 {
		x.ClockOffset = d.ClockOffset.String()
	}
	if d.TPM {
		x.TPM = new(true)
	}
	if d.HyperV || d.OS == bundle.OSWindows {
		x.HyperV = new(d.HyperV)
	}
	if d.IgnoreMSRs || d.IgnoresMSRsByDefault() {
		x.IgnoreMSRs = new(d.IgnoreMSRs)
	}
	for _, c := range d.CDROMs {
		x.CDROMs = append(x.CDROMs, v1.DefinedCDROM(c))
	}
	if c := d.CloudInit; c != nil {
		x.CloudInit = &v1.CloudInit{
			UserData: c.UserData.Text, UserDataFile: c.UserData.File,
			MetaData: c.MetaData.Text, MetaDataFile: c.MetaData.File,
			NetworkConfig: c.NetworkConfig.Text, NetworkConfigFile: c.NetworkConfig.File,
			InstanceName: c.InstanceName, Hostname: c.Hostname, User: c.User, SSHKeys: c.SSHKeys, Password: c.Password,
			Address: texts(c.Addresses), Gateway: texts(c.Gateways), DNS: texts(c.DNS), Search: c.Search, NICAddresses: texts(c.NICAddresses),
		}
	}
	for _, m := range d.Modules {
		x.Modules = append(x.Modules, v1.DefinedModule{File: m.File, Cmdline: m.Cmdline})
	}
	for _, k := range d.Disks {
		disk := v1.DefinedDisk{
			Image: k.Image, Device: k.Device, Volume: k.Volume, SAN: k.SAN, RAM: k.RAM, Backup: k.Backup, Size: k.Size, Sector: k.Sector,
			Bus: string(k.Bus), Format: string(k.Format), ReadOnly: k.ReadOnly, Serial: k.Serial, OnError: string(k.OnError),
			Slot: k.Slot, MultiWriter: k.MultiWriter, IOPS: k.IOPS, Rate: k.Rate,
		}
		if k.NoSnapshot {
			disk.Snapshot = new(false)
		}
		if k.Burst != 0 {
			disk.Burst = k.Burst.String()
		}
		x.Disks = append(x.Disks, disk)
	}
	for _, n := range d.NICs {
		x.NICs = append(x.NICs, v1.DefinedNIC{
			Network: n.Network, Slot: n.Slot, Model: string(n.Model), MAC: n.MAC, VLAN: n.VLAN, Isolated: n.Isolated, Rate: n.Rate, Addresses: texts(n.Addresses),
			Trunk: n.Trunk.String(), ExtraMACs: n.ExtraMACs, Promiscuous: n.Promiscuous, Disconnected: n.Disconnected,
			Firewall: n.Firewall, Connections: n.Connections,
		})
	}
	for _, a := range d.PCI {
		p := v1.DefinedPCI{Device: a.Device, Trusted: a.Trusted}
		if a.NoReset {
			p.Reset = "none"
		}
		x.PCI = append(x.PCI, p)
	}
	for _, a := range d.USB {
		x.USB = append(x.USB, v1.DefinedUSB(a))
	}
	return x
}

// texts formats each item of a list.
func texts[T fmt.Stringer](list []T) (all []string) {
	for _, x := range list {
		all = append(all, x.String())
	}
	return all
}

// Protection converts the priority and the placement rules of an HA VM.
func Protection(v *state.VM) v1.Protect {
	return v1.Protect{
		Priority: v.Priority, Apart: v.AntiAffinity, Together: v.Affinity, Site: v.Site,
		Nodes: v1.NamesOf(slices.Concat(v.Nodes, v.Preferred)...), Strict: len(v.Nodes) > 0,
	}
}

// UUIDOf returns the UUID that a guest sees. If the definition has none, it is derived from the VM's name.
func UUIDOf(d *v1.Definition) string {
	u := hv.DefaultUUID(d.Name)
	return cmp.Or(d.UUID, fmt.Sprintf("%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:]))
}
