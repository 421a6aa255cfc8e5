package vm

import (
	"ringo/api/bundle"
	"ringo/hv"
	"ringo/hv/cpuid"
	hw "ringo/machine"
	"ringo/node/guestagent"
	"ringo/node/storage"
)

// configOf translates a definition for hv. cpu is the baseline for a definition that has none;
// nil is the host's processor.
func configOf(s *storage.Backends, b *bundle.Bundle, d *bundle.VM, cpu *cpuid.Baseline) hv.Config {
	cpus := cpusOf(d)
	c := hv.Config{
		Name: d.Name, Machine: d.Machine, Memory: d.Memory, MemoryMax: d.MemoryMax, VCPUs: cpus.Count,
		VCPUsMax: uint32(d.VCPUsMax), Agent: d.Agent,
		Weight: cpus.Weight, CapPercent: cpus.CapPercent, CapRemainder: cpus.CapRemainder,
		Cmdline: d.Cmdline, Protocol: string(d.BootProtocol), KernelName: fileName(d.Kernel),
		UUID: d.UUIDBytes(), Firmware: firmwareOf(d), LocalClock: d.Clock == bundle.ClockLocal, ClockOffset: d.ClockOffset,
		HyperV: d.HyperV, HideCPUID: d.CPUID.Hide, DebugExit: d.DebugExit,
		StandStill:    d.ClockPause == bundle.ClockStandStill,
		VirtioConsole: d.Console.Device == bundle.ConsoleVirtio, Vsock: d.Vsock,
	}
	if b, ok := cpuid.Level(d.CPUID.Baseline); ok {
		c.CPU = &b
	} else if d.CPUID.Baseline == "" && cpu != nil {
		x := cpu.Without(d.CPUID.Hide...)
		c.CPU = &x
	}
	for _, m := range d.Modules {
		c.Modules = append(c.Modules, hv.Module{Name: fileName(m.File), Cmdline: m.Cmdline})
	}
	if c.Installed = d.Kernel == "" && d.Firmware == ""; d.Kernel != "" {
		c.Files = func() (*hv.Files, error) { return s.BootFiles(b, d) }
	}
	return c
}

func firmwareOf(d *bundle.VM) hw.Firmware {
	return hw.Firmware{Kind: hw.FirmwareKind(d.Firmware), SecureBoot: d.SecureBoot, BootOrder: d.BootOrder}
}

// fileName is the name of a file for a Multiboot kernel.
func fileName(source string) string {
	if volume, ok := bundle.VolumeOf(source); ok {
		return volume
	}
	return source
}

// overheadOf is the host memory that the devices of a VM need at worst.
func overheadOf(d *bundle.VM) uint64 {
	c := hv.Config{
		Machine: d.Machine, Memory: d.Memory, MemoryMax: d.MemoryMax, VCPUs: uint32(d.VCPUs),
		VCPUsMax: uint32(d.VCPUsMax), Agent: d.Agent,
		VirtioConsole: d.Console.Device == bundle.ConsoleVirtio, Vsock: d.Vsock,
	}
	disks := len(d.Disks) + len(d.CDROMs)
	if d.CloudInit != nil {
		disks++
	}
	n := c.HostMemory(disks, len(d.NICs))
	if d.Agent {
		n += guestagent.HeapBytes
	}
	return n
}

// cpusOf translates the CPU settings of a definition. A cap of 100 for each vCPU still limits the
// VM, whose devices count too; one of twice that is out of its reach.
func cpusOf(d *bundle.VM) hv.CPUs {
	c := hv.CPUs{Count: uint32(d.VCPUs), Weight: uint32(d.CPUWeight)}
	if d.CPUCap < 200*d.VCPUs {
		c.CapPercent, c.CapRemainder = uint32(d.CPUCap/d.VCPUs), uint32(d.CPUCap%d.VCPUs)
	}
	return c
}
