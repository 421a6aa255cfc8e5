package smbios

import (
	"cmp"
	"errors"
	"fmt"

	"ringo/boot/layout"
	"ringo/memory"
	"ringo/x86"
)

// ErrConfig says that no structures can be made for that machine.
var ErrConfig = errors.New("SMBIOS structures")

// Config is what the structures say of the machine.
type Config struct {
	// Name is the VM's name, shown as the serial number.
	Name string
	// UUID identifies the VM; its bytes in the order in which it is printed.
	UUID  [16]byte
	VCPUs int
	Cores x86.CoresPerSocket
	// Version is Ringo's version.
	Version string
	// Machine is the system's version; empty means layout.Machine.
	Machine string
	// UEFI says that the firmware is one.
	UEFI bool
	// Full adds the baseboard and the processor's speed. A BIOS then gets the 32-bit entry point, the only
	// one that Windows looks for there.
	Full bool
}

const (
	manufacturer = "Ringo"
	releaseDate  = "01/01/2026"
	nominalMHz   = 2000 // the same on every host, since licences are bound to these structures
)

// Install writes the entry points and the structures into the BIOS area.
func Install(mem memory.Guest, l *layout.Layout, c Config) error {
	t := build(l, c)
	if t.err != nil {
		return t.err
	}
	if len(t.b)+tableOffset > layout.SMBIOSSize {
		return fmt.Errorf("%w: %d bytes do not fit in the BIOS area", ErrConfig, len(t.b))
	}
	at := layout.SMBIOSBase + tableOffset
	if err := mem.WriteAt(t.b, at); err != nil {
		return err
	}
	return writeEntries(mem, t, at)
}

// Files returns an entry point and the structures for firmware, which places both.
func Files(l *layout.Layout, c Config) (anchor, structures []byte, err error) {
	t := build(l, c)
	if t.err != nil {
		return nil, nil, t.err
	}
	if c.Full && !c.UEFI {
		anchor, err = newOldEntryPoint(t, 0)
	} else {
		anchor, err = newEntryPoint(t, 0)
	}
	return anchor, t.b, err
}

// build makes the structures.
func build(l *layout.Layout, c Config) *table {
	t := new(table)
	if c.VCPUs < 1 || c.VCPUs > 0xFFFF {
		t.err = fmt.Errorf("%w: %d processors asked; give 1 to 65535", ErrConfig, c.VCPUs)
		return t
	}
	extension := uint8(biosExtVirtual)
	if c.UEFI {
		extension |= biosExtUEFI
	}
	t.add(typeBIOS, 0, bios{
		Vendor: 1, Version: 2, ReleaseDate: 3,
		StartingAddressSegment:   uint16(layout.BIOSBase >> 4),
		Characteristics:          biosNotSupported,
		CharacteristicsExtension: [2]uint8{0, extension},
		ECMajorRelease:           ecNone, ECMinorRelease: ecNone,
	}, manufacturer, c.Version, releaseDate)
	t.add(typeSystem, 0, system{
		Manufacturer: 1, ProductName: 2, Version: 3, SerialNumber: 4,
		UUID: wireUUID(c.UUID), WakeUpType: wakePowerSwitch,
	}, manufacturer, "Ringo virtual machine", cmp.Or(c.Machine, layout.Machine), c.Name)
	speed := uint16(0)
	if c.Full {
		speed = nominalMHz
		t.add(typeBaseboard, 0, baseboard{
			Manufacturer: 1, Product: 2, Version: 3, SerialNumber: 4,
			Features: hostingBoard, Chassis: handleChassis, Type: motherboard,
		}, manufacturer, "Ringo virtual machine", c.Machine, c.Name)
	}
	t.add(typeChassis, 0, chassis{
		Manufacturer: 1, Type: chassisOther, BootUpState: stateSafe,
		PowerSupplyState: stateSafe, ThermalState: stateSafe, SecurityStatus: unknown,
	}, manufacturer)
	cores := int(c.Cores.Of(uint32(c.VCPUs)))
	for socket := 0; socket*cores < c.VCPUs; socket++ {
		addProcessor(t, socket, min(cores, c.VCPUs-socket*cores), speed)
	}
	addMemory(t, l)
	t.add(typeBoot, 0, bootInformation{})
	t.add(typeEnd, 0, nil)
	return t
}

// wireUUID returns the bytes as SMBIOS stores them: the first three fields
// little-endian.
func wireUUID(u [16]byte) [16]byte {
	return [16]byte{u[3], u[2], u[1], u[0], u[5], u[4], u[7], u[6],
		u[8], u[9], u[10], u[11], u[12], u[13], u[14], u[15]}
}

// addProcessor describes a socket with n cores.
func addProcessor(t *table, socket, n int, mhz uint16) {
	short := uint8(min(n, countInSecondWord))
	long := uint16(n)
	t.add(typeProcessor, uint8(socket), processor{
		SocketDesignation: 1, Type: processorCentral, Family: processorOther, Manufacturer: 2,
		Status: processorEnabled, Upgrade: processorOther, Family2: processorOther,
		L1Handle: noHandle, L2Handle: noHandle, L3Handle: noHandle,
		CoreCount: short, CoreEnabled: short, ThreadCount: short,
		CoreCount2: long, CoreEnabled2: long, ThreadCount2: long,
		Characteristics: processor64, MaxSpeed: mhz, CurrentSpeed: mhz,
	}, fmt.Sprint("CPU ", socket), manufacturer)
}

// addMemory describes the RAM as one device in one array, mapped in one or
// two ranges.
func addMemory(t *table, l *layout.Layout) {
	var total uint64
	for _, r := range l.RAM {
		total += r.Size
	}
	t.add(typeMemoryArray, 0, memoryArray{
		Location: locationOther, Use: useSystemMemory, ErrorCorrection: correctNone,
		MaximumCapacity: useExtendedArray, ExtendedMaximumCapacity: total,
		ErrorInformation: handleNone, Devices: 1,
	})
	t.add(typeMemoryDevice, 0, memoryDevice{
		Array: handleMemoryArray, ErrorInformation: handleNone,
		TotalWidth: widthUnknown, DataWidth: widthUnknown,
		Size: useExtendedSize, ExtendedSize: uint32(total >> 20),
		FormFactor: formDIMM, DeviceLocator: 1, Type: memoryRAM, TypeDetail: detailOther,
		Manufacturer: 2,
	}, "DIMM 0", manufacturer)
	for i, r := range l.RAM {
		t.add(typeMappedAddress, uint8(i), mappedAddress{
			StartingAddress: useExtendedAddress, EndingAddress: useExtendedAddress,
			Array: handleMemoryArray, PartitionWidth: 1,
			ExtendedStartingAddress: uint64(r.Start), ExtendedEndingAddress: uint64(r.End() - 1),
		})
	}
}
