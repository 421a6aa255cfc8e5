package vm

import (
	"ringo/api/bundle"
	"ringo/config/unattend"
	"ringo/hv"
	"ringo/hv/cpuid"
	hw "ringo/machine"
	"ringo/node/guestagent"
	"ringo/node/storage"
	"ringo/x86"
)

// settingsOf translates the settings of a definition that do not depend on the node.
func settingsOf(d *bundle.VM) hv.Config {
	cpus := cpusOf(d)
	return hv.Config{
		Name: d.Name, Machine: d.Machine, Memory: d.Memory, MemoryMax: d.MemoryMax,
		VCPUs: cpus.Count, VCPUsMax: uint32(d.VCPUsMax),
		Weight: cpus.Weight, CapPercent: cpus.CapPercent, CapRemainder: cpus.CapRemainder,
		ReservePercent: cpus.ReservePercent, Pins: cpus.Pins, Cores: x86.CoresPerSocket(d.CoresPerSocket), COM2: d.SecondSerialPort,
		Cmdline: d.Cmdline, Protocol: string(d.BootProtocol), KernelName: fileName(d.Kernel),
		HideCPUID: d.CPUID.Hide, IgnoreMSRs: d.IgnoreMSRs, Nested: d.Nested, StandStill: d.ClockPause == bundle.ClockStandStill,
		UUID: d.UUIDBytes(), SMBIOSSerial: d.SMBIOSSerial, VirtioConsole: d.Console.Device == bundle.ConsoleVirtio,
		Vsock: d.Vsock, Agent: d.Agent, DebugExit: d.DebugExit, HyperV: d.HyperV, TPM: d.TPM, Watchdog: hw.WatchdogAction(d.Watchdog),
		Firmware:   hw.Firmware{Kind: hw.FirmwareKind(d.Firmware), SecureBoot: d.SecureBoot, BootOrder: d.BootOrder},
		LocalClock: d.Clock == bundle.ClockLocal, ClockOffset: d.ClockOffset,
	}
}

// configOf returns the hv.Config of a definition, with its CPU model and boot files. cpu is the baseline for a
// definition that has none; nil selects the host's processor.
func configOf(s *storage.Backends, b *bundle.Bundle, d *bundle.VM, cpu *cpuid.Baseline) hv.Config {
	c := settingsOf(d)
	if b, ok := cpuid.Level(d.CPUID.Baseline); ok {
		c.CPU = &b
	} else if d.CPUID.Baseline == "" && cpu != nil {
		x := cpu.Without(d.CPUID.Hide...)
		if !d.Nested {
			x.Nested = nil
		}
		c.CPU = &x
	}
	for _, m := range d.Modules {
		c.Modules = append(c.Modules, hv.Module{Name: fileName(m.File), Cmdline: m.Cmdline})
	}
	c.Installed = d.Kernel == "" && d.Firmware == ""
	if d.Kernel != "" {
		c.Files = func() (*hv.Files, error) { return s.BootFiles(b, d) }
	}
	return c
}

// fileName returns the name under which a Multiboot kernel sees a file.
func fileName(source string) string {
	if volume, ok := bundle.VolumeOf(source); ok {
		return volume
	}
	return source
}

// overheadOf returns the worst-case host memory of a VM's devices.
func overheadOf(d *bundle.VM) uint64 {
	c := settingsOf(d)
	controllers, onSCSI := d.SCSIControllers()
	disks := len(d.Disks) - onSCSI + controllers + d.Drives()
	if d.CloudInit != nil {
		disks++
	}
	n := c.HostMemory(disks, len(d.NICs)) + c.SCSIMemory(controllers) + unattend.HeapBytes(d.Unattend)
	if len(d.USB) > 0 {
		n += hw.AssignedUSBMemory
	}
	if d.Agent {
		n += guestagent.HeapBytes
	}
	return n
}

// cpusOf translates the CPU settings of a definition. A cap of 100 % per vCPU still limits the VM,
// since device time counts too; twice that cannot be reached and means no cap.
func cpusOf(d *bundle.VM) hv.CPUs {
	c := hv.CPUs{Count: uint32(d.VCPUs), Weight: uint32(d.CPUWeight), ReservePercent: uint32(d.CPUReservation), Pins: d.PinOfEachVCPU()}
	if d.CPUCap < 200*d.VCPUs {
		c.CapPercent, c.CapRemainder = uint32(d.CPUCap/d.VCPUs), uint32(d.CPUCap%d.VCPUs)
	}
	return c
}
