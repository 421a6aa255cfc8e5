package hv

import (
	"cmp"
	"fmt"
	"hash/fnv"

	"ringo/boot/layout"
	"ringo/hv/cpuid"
	"ringo/machine"
	"ringo/memory"
	"ringo/memory/budget"
	"ringo/vcpu"
)

// The machine versions.
const (
	MachineRingo1 = machine.Ringo1
	MachineRingo2 = machine.Ringo2
	MachineRingo3 = machine.Ringo3
	MachineRingo4 = machine.Ringo4
	MachineRingo5 = machine.Ringo5
)

// HideKVM in Config.HideCPUID hides the leaves of KVM's paravirtual interface.
const HideKVM = "kvm"

// maxXAPICID is the highest APIC ID that firmware and the tables of hot-add can name.
const maxXAPICID = 254

// Module is a boot module of a PVH or Multiboot kernel.
type Module struct {
	Data          []byte
	Name, Cmdline string
}

// Config is the definition of one VM. Only its CPUs and its devices change while the VM exists.
type Config struct {
	Name    string
	Machine string // machine version; empty means MachineRingo1
	Memory  uint64 // bytes of RAM, a multiple of 2 MiB
	VCPUs   uint32 // 1 to vcpu.MaxVCPUs
	// VCPUsMax is the limit of hot-add, which needs a Q35; 0 is none.
	VCPUsMax uint32

	// MemoryMax is the limit of hot-add, a multiple of 2 MiB; 0 is Memory. More needs PCI.
	MemoryMax uint64
	// Pager makes the VM dynamic. It is called each time that the VM is turned on, and may refuse.
	Pager func() (Pager, error)

	// Weight is the share of CPU time relative to other VMs; 0 means 100. The VM's cap, in percent of
	// one CPU, is CapPercent for each vCPU plus CapRemainder; 0 means no cap. The vCPUs share it
	// equally.
	Weight, CapPercent, CapRemainder uint32
	// ReservePercent is the guaranteed time in percent of one CPU. The vCPUs share it equally.
	ReservePercent uint32
	// Pins has the only CPU on which each vCPU runs, counted from 0 among those that run guests. A vCPU beyond its
	// end runs on any.
	Pins []int

	// IgnoreMSRs makes an MSR that does not exist read as 0 and drop writes, instead of raising #GP.
	IgnoreMSRs bool
	// Nested lets the guest run a hypervisor.
	Nested bool

	// Options are passed to the machine unchanged.
	machine.Options

	// OnNVRAM, if set, is called when the VM's NVRAM may have changed, possibly thousands of times in a
	// row. It must neither block nor call the VM.
	OnNVRAM func()
	// SyncNVRAM, if set, makes the VM's NVRAM durable. Its TPM answers a command that has changed it only
	// after that. It runs on a goroutine of its own, possibly after the VM has stopped.
	SyncNVRAM func() error
	// DurableVariables reports whether a write of a UEFI variable waits for SyncNVRAM too. It may be nil.
	DurableVariables func() bool

	// Kernel, Initrd, Cmdline and Protocol are the arguments of boot.Load. The bytes are read again at
	// every reset and must not change.
	Kernel, Initrd []byte
	Cmdline        string
	// Installed boots the kernel that is installed on the first disk instead of Kernel. Cmdline is then
	// appended to the disk's own.
	Installed  bool
	Protocol   string // "auto", "linux", "pvh" or "multiboot"; empty means auto
	KernelName string // of the kernel's file, which Multiboot tells the kernel
	// Modules are loaded after Initrd, for a PVH or Multiboot kernel.
	Modules []Module
	// Files, if set, opens the boot files at each power-on, instead of the bytes above. The VM closes them.
	// It may return none for a VM that is restored, and is then called again at the first reset.
	Files func() (*Files, error)

	// Backends opens the backends of the VM's disks and NICs at each power-on; the VM closes them. Nil
	// means that it has none.
	Backends func() (*machine.Backends, error)

	// OnEject is called when the guest has released a device; see VM.RequestEjects. It must neither
	// block nor call the VM.
	OnEject func()

	// StandStill stops the guest's clocks during a pause; otherwise they catch up afterwards.
	StandStill bool

	// HideCPUID names CPUID features that the guest must not see, or HideKVM.
	HideCPUID []string
	// CPU fixes the guest's CPU model, so that it can migrate to hosts with other processors, also of
	// the other vendor. Nil exposes the host's.
	CPU *cpuid.Baseline

	// Budget is charged for the Go heap that the VM takes while it is on; HostMemory is the
	// limit to give it. A guest that reaches the limit is slowed. Nil is unlimited.
	Budget *budget.Account

	// OnStop is called on a goroutine of its own, with no lock held, each
	// time that the VM stops or crashes by itself or is paused by its
	// deadline; not after Stop. A call that has begun may outlast a Stop.
	OnStop func(*VM, Reason)
}

// uuid derives a UUID from a VM's name: a hash with the version and variant bits of version 8 (RFC
// 9562, section 5.8).
func uuid(name string) (u [16]byte) {
	h := fnv.New128a()
	h.Write([]byte("ringo VM " + name))
	sum := h.Sum(nil)
	copy(u[:], sum)
	u[6] = u[6]&0x0F | 0x80
	u[8] = u[8]&0x3F | 0x80
	return u
}

// version returns the descriptor of the VM's machine version.
func (c *Config) version() (machine.Version, error) {
	return machine.Lookup(cmp.Or(c.Machine, MachineRingo1))
}

func (c *Config) check() error {
	version, unknown := c.version()
	switch {
	case c.Name == "":
		return fmt.Errorf("%w: a VM needs a name", ErrConfig)
	case unknown != nil:
		return fmt.Errorf("%w: VM %s: %w", ErrConfig, c.Name, unknown)
	case c.VirtioConsole && !version.Has(machine.VirtioConsole):
		return fmt.Errorf("%w: VM %s asks for a virtio console, which %s has not", ErrConfig, c.Name, c.Machine)
	case c.Vsock && !version.Has(machine.Vsock):
		return fmt.Errorf("%w: VM %s asks for vsock, which %s has not", ErrConfig, c.Name, c.Machine)
	case (c.Firmware.Kind != machine.NoFirmware || c.LocalClock || c.HyperV) && !version.Has(machine.Q35):
		return fmt.Errorf("%w: VM %s asks for firmware, a local clock or Hyper-V's interface, which %s has not", ErrConfig, c.Name, c.Machine)
	case c.Watchdog != machine.NoWatchdog && !version.Has(machine.Q35):
		return fmt.Errorf("%w: VM %s asks for a watchdog, which %s has not", ErrConfig, c.Name, c.Machine)
	case c.TPM && c.Firmware.Kind == machine.NoFirmware:
		return fmt.Errorf("%w: VM %s asks for a TPM, which needs firmware", ErrConfig, c.Name)
	case c.VCPUs == 0 || c.VCPUs > vcpu.MaxVCPUs:
		return fmt.Errorf("%w: VM %s asks for %d vCPUs; 1 to %d are possible", ErrConfig, c.Name, c.VCPUs, vcpu.MaxVCPUs)
	case c.VCPUsMax != 0 && (c.VCPUsMax < c.VCPUs || c.VCPUsMax > vcpu.MaxVCPUs || !version.Has(machine.Q35)):
		return fmt.Errorf("%w: VM %s asks for a vcpus-max of %d; %d to %d are possible, on %s", ErrConfig, c.Name, c.VCPUsMax, c.VCPUs, vcpu.MaxVCPUs, MachineRingo3)
	case c.Cores != 0 && c.Cores.APICID(c.possibleVCPUs()-1) > maxXAPICID:
		return fmt.Errorf("%w: VM %s asks for %d cores per socket, with which its vCPUs need APIC IDs above %d", ErrConfig, c.Name, c.Cores, maxXAPICID)
	case c.Agent && !version.Has(machine.PCI):
		return fmt.Errorf("%w: VM %s asks for a guest agent, and %s has no PCI", ErrConfig, c.Name, c.Machine)
	case c.Memory == 0 || c.Memory%uint64(memory.Page2M) != 0:
		return fmt.Errorf("%w: VM %s asks for %d bytes of memory; it must be a multiple of 2 MiB", ErrConfig, c.Name, c.Memory)
	case c.MemoryMax != 0 && (c.MemoryMax < c.Memory || c.MemoryMax%uint64(memory.Page2M) != 0):
		return fmt.Errorf("%w: VM %s asks for a memory-max of %d bytes; it must be a multiple of 2 MiB, and at least its memory", ErrConfig, c.Name, c.MemoryMax)
	case c.hotAdd() != 0 && !version.Has(machine.PCI):
		return fmt.Errorf("%w: VM %s asks for a memory-max, and %s has no hot-add", ErrConfig, c.Name, c.Machine)
	case len(c.Kernel) == 0 && c.Files == nil && !c.Installed && c.Firmware.Kind == machine.NoFirmware:
		return fmt.Errorf("%w: VM %s has no kernel", ErrConfig, c.Name)
	}
	return nil
}

// hotAdd returns how many bytes can be added to Memory.
func (c *Config) hotAdd() uint64 { return max(c.MemoryMax, c.Memory) - c.Memory }

// layout returns the guest's address map under a CPUID policy.
func (c *Config) layout(p *cpuid.Policy) (*layout.Layout, error) {
	version, _ := c.version() // check has found it
	return version.LayoutWith(c.Memory, c.hotAdd(), c.Firmware.Kind, uint(p.UsableAddrBits()))
}

// possibleVCPUs returns the number of vCPUs that a board is built with. Only those that are present run.
func (c *Config) possibleVCPUs() uint32 { return max(c.VCPUs, c.VCPUsMax) }
