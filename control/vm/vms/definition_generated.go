// Code generated from the rows of api/bundle by "go test ./api/schematest -update". DO NOT EDIT.

package vms

import (
	"ringo/api/bundle"
	v1 "ringo/api/v1"
)

func convertVM(d *bundle.VM) v1.Definition {
	return v1.Definition{
		Name:             d.Name,
		Tags:             d.Tags,
		Notes:            d.Notes,
		Folder:           d.Folder,
		Template:         d.Template,
		Machine:          d.Machine,
		UUID:             d.UUID,
		SMBIOSSerial:     d.SMBIOSSerial,
		OS:               string(d.OS),
		Memory:           d.Memory,
		MemoryMin:        d.MemoryMin,
		MemoryMax:        d.MemoryMax,
		MemoryHotAdd:     string(d.MemoryHotAdd),
		MemoryBuffer:     pointerIf(d.MemoryBuffer != bundle.DefaultMemoryBuffer, d.MemoryBuffer),
		MemoryWeight:     valueIf(d.MemoryWeight != bundle.DefaultMemoryWeight, d.MemoryWeight),
		MemoryGroup:      d.MemoryGroup,
		VCPUs:            d.VCPUs,
		VCPUsMax:         d.VCPUsMax,
		CoresPerSocket:   d.CoresPerSocket,
		CPUWeight:        d.CPUWeight,
		CPUCap:           d.CPUCap,
		CPUReservation:   d.CPUReservation,
		CPUPins:          string(d.CPUPins),
		Firmware:         string(d.Firmware),
		SecureBoot:       d.SecureBoot,
		TPM:              pointerIf(d.TPM, true),
		BootOrder:        d.BootOrder,
		Kernel:           d.Kernel,
		Initrd:           d.Initrd,
		Cmdline:          d.Cmdline,
		Modules:          each(d.Modules, convertModule),
		BootProtocol:     string(d.BootProtocol),
		Autostart:        d.Autostart,
		StartOrder:       d.StartOrder,
		StartDelay:       d.StartDelay.Seconds(),
		ShutdownTimeout:  durationText(d.ShutdownTimeout),
		Keyboard:         d.Keyboard,
		DeleteProtection: d.DeleteProtection,
		OnCrash:          string(d.OnCrash),
		Watchdog:         string(d.Watchdog),
		OnPoweroff:       string(d.OnPoweroff),
		Console:          convertVMConsole(&d.Console),
		SecondSerialPort: d.SecondSerialPort,
		Clock:            string(d.Clock),
		ClockOffset:      durationText(d.ClockOffset),
		ClockPause:       string(d.ClockPause),
		Disks:            notNil(each(d.Disks, convertDisk)),
		CDROMs:           each(d.CDROMs, convertCDROM),
		CDROMBus:         string(d.CDROMBus),
		Unattend:         d.Unattend,
		NICs:             notNil(each(d.NICs, convertNIC)),
		PCI:              each(d.PCI, convertAssignedPCI),
		USB:              each(d.USB, convertAssignedUSB),
		CloudInit:        optional(d.CloudInit, convertCloudInit),
		CloudInitSlot:    d.CloudInitSlot,
		Agent:            d.Agent,
		Vsock:            d.Vsock,
		SnapshotEvery:    durationText(d.SnapshotEvery),
		SnapshotKeep:     d.SnapshotKeep,
		CPUID:            convertCPUID(&d.CPUID),
		HyperV:           pointerIf(d.HyperV || d.OS == bundle.OSWindows, d.HyperV),
		IgnoreMSRs:       pointerIf(d.IgnoreMSRs || d.IgnoresMSRsByDefault(), d.IgnoreMSRs),
		Nested:           d.Nested,
		FaultTolerant:    d.FaultTolerant,
		SecondarySite:    d.SecondarySite,
		DebugExit:        d.DebugExit,
	}
}

func convertModule(d *bundle.Module) v1.DefinedModule {
	return v1.DefinedModule{
		File:    d.File,
		Cmdline: d.Cmdline,
	}
}

func convertCloudInit(d *bundle.CloudInit) v1.CloudInit {
	return v1.CloudInit{
		UserData:          d.UserData.Text,
		UserDataFile:      d.UserData.File,
		MetaData:          d.MetaData.Text,
		MetaDataFile:      d.MetaData.File,
		NetworkConfig:     d.NetworkConfig.Text,
		NetworkConfigFile: d.NetworkConfig.File,
		InstanceName:      d.InstanceName,
		Hostname:          d.Hostname,
		User:              d.User,
		SSHKeys:           d.SSHKeys,
		Password:          d.Password,
		Address:           texts(d.Addresses),
		Gateway:           texts(d.Gateways),
		DNS:               texts(d.DNS),
		Search:            d.Search,
		NICAddresses:      texts(d.NICAddresses),
	}
}

func convertVMConsole(d *bundle.VMConsole) v1.DefinedConsole {
	return v1.DefinedConsole{
		Scrollback: d.Scrollback,
		Device:     string(d.Device),
	}
}

func convertCPUID(d *bundle.CPUID) v1.DefinedCPUID {
	return v1.DefinedCPUID{
		Baseline: d.Baseline,
		Hide:     d.Hide,
	}
}

func convertDisk(d *bundle.Disk) v1.DefinedDisk {
	return v1.DefinedDisk{
		Image:       d.Image,
		Device:      d.Device,
		Volume:      d.Volume,
		SAN:         d.SAN,
		RAM:         d.RAM,
		Backup:      d.Backup,
		Size:        d.Size,
		Sector:      d.Sector,
		Slot:        d.Slot,
		Bus:         string(d.Bus),
		SCSIID:      d.SCSIID,
		Vendor:      d.Vendor,
		Product:     d.Product,
		WWN:         d.WWN,
		Format:      string(d.Format),
		ReadOnly:    d.ReadOnly,
		MultiWriter: d.MultiWriter,
		Snapshot:    pointerIf(d.NoSnapshot, false),
		Serial:      d.Serial,
		OnError:     string(d.OnError),
		IOPS:        d.IOPS,
		Rate:        d.Rate,
		Burst:       durationText(d.Burst),
	}
}

func convertCDROM(d *bundle.CDROM) v1.DefinedCDROM {
	return v1.DefinedCDROM{
		Image:  d.Image,
		Device: d.Device,
		Volume: d.Volume,
		SAN:    d.SAN,
		Share:  d.Share,
	}
}

func convertNIC(d *bundle.NIC) v1.DefinedNIC {
	return v1.DefinedNIC{
		Network:        d.Network,
		Slot:           d.Slot,
		Model:          string(d.Model),
		Name:           d.Name,
		MAC:            d.MAC,
		VLAN:           d.VLAN,
		Trunk:          d.Trunk.String(),
		ExtraMACs:      d.ExtraMACs,
		Promiscuous:    d.Promiscuous,
		NetworkControl: d.NetworkControl,
		Disconnected:   d.Disconnected,
		Addresses:      texts(d.Addresses),
		Isolated:       d.Isolated,
		Rate:           d.Rate,
		Firewall:       d.Firewall,
		Connections:    d.Connections,
	}
}

func convertAssignedPCI(d *bundle.AssignedPCI) v1.DefinedPCI {
	return v1.DefinedPCI{
		Device:  d.Device,
		Reset:   valueIf(d.NoReset, "none"),
		Trusted: d.Trusted,
	}
}

func convertAssignedUSB(d *bundle.AssignedUSB) v1.DefinedUSB {
	return v1.DefinedUSB{
		ID:   d.ID,
		Port: d.Port,
	}
}
