package bundle

import (
	"cmp"
	"reflect"

	"ringo/internal/limits"
)

// Node is the part of ringo.yaml about the machine itself.
type Node struct {
	Name       string
	Site       string // where the node stands; "": not stated
	LogLevel   LogLevel
	OnPanic    PanicPolicy
	GOMAXPROCS int // threads that run Go at once; 0: one per CPU
	Console    NodeConsole
	State      string   // the disk or partition of the config store; "": none
	NTP        []string // time servers, the preferred one first; none: those that DHCP tells of
	Syslog     Syslog   // the remote syslog server
	LLDP       bool     // the node announces itself to the physical switches
	Drivers    string   // the volume with the driver pack, as POOL/NAME; "": none
	ResyncRate uint64   // bytes a second for the resync of mirrors; 0: DefaultResyncRate

	Banner        string // shown before each login; "": none
	MigrationRate uint64 // bytes a second for all migrations of the cluster together; 0: no limit

	PCI []PCIDevice
	UPS *UPS // nil: none

	Swap           *Swap  // nil: none
	MemoryUnbacked uint64 // bytes of dynamic VMs that may be admitted with neither RAM nor swap behind them
}

// DefaultResyncRate is the default of node.resync-rate.
const DefaultResyncRate = 100 << 20

// ResyncBytes is how many bytes a second the node's resyncs may copy.
func (n Node) ResyncBytes() uint64 { return cmp.Or(n.ResyncRate, DefaultResyncRate) }

// NodeConsole is Ringo's own console on the host's serial line.
type NodeConsole struct {
	Escape byte // the control character that leads from a guest to Ringo
	Login  bool // it asks for a login first
}

// StartsWithNode reports whether the node starts the VM when it has booted.
func (v *VM) StartsWithNode() bool { return v.Autostart && !v.Template }

// Same reports whether two definitions are equal, ignoring their position in ringo.yaml.
func (v *VM) Same(other *VM) bool {
	a, b := *v, *other
	a.at, b.at = position{}, position{}
	return reflect.DeepEqual(a, b)
}

// Module is a boot module, loaded beside the kernel.
type Module struct {
	File    string // of the bundle, or a volume; see VolumeOf
	Cmdline string
}

// VMConsole is the console of a VM.
type VMConsole struct {
	Scrollback uint64 // bytes of output that are kept
	Device     ConsoleDevice
}

// ConsoleDevice is what the guest has as its console.
type ConsoleDevice string

// Console devices.
const (
	ConsoleSerial ConsoleDevice = "serial" // ttyS0 in Linux
	ConsoleVirtio ConsoleDevice = "virtio" // hvc0 in Linux
)

// Values of CPUID.Baseline: the host's own processor, and the levels of
// cpuid.Level.
const (
	BaselineHost = "host"
	BaselineV2   = "x86-64-v2"
	BaselineV3   = "x86-64-v3"
)

// CPUID changes what the guest sees of the processor.
type CPUID struct {
	// Baseline is BaselineHost, or names a CPU model that the guest sees on any
	// node. If it is empty, an HA VM sees the features common to all nodes, and
	// any other VM sees the host's features.
	Baseline string
	Hide     []string // names of features that the guest does not see
}

// LogLevel is the least important message that the node still logs.
type LogLevel string

// Log levels, from most to least.
const (
	LogDebug LogLevel = "debug"
	LogInfo  LogLevel = "info"
	LogWarn  LogLevel = "warn"
	LogError LogLevel = "error"
)

// PanicPolicy is what the node does after a panic of its own.
type PanicPolicy string

// Panic policies.
const (
	PanicHalt   PanicPolicy = "halt"
	PanicReboot PanicPolicy = "reboot"
)

// BootProtocol is how a kernel is entered.
type BootProtocol string

// Boot protocols.
const (
	BootAuto      BootProtocol = "auto" // by what the kernel's file is
	BootLinux     BootProtocol = "linux"
	BootPVH       BootProtocol = "pvh"
	BootMultiboot BootProtocol = "multiboot"
)

// CrashPolicy is what happens to a VM that cannot go on: triple fault,
// shutdown, or a fault of Ringo itself that it caused.
type CrashPolicy string

// Crash policies.
const (
	CrashStop    CrashPolicy = "stop"    // release all resources
	CrashRestart CrashPolicy = "restart" // start again
	CrashKeep    CrashPolicy = "keep"    // keep it as it is, for inspection
)

// PoweroffPolicy is what happens to a VM that has powered itself off.
type PoweroffPolicy string

// Power-off policies.
const (
	PoweroffStop    PoweroffPolicy = "stop"
	PoweroffRestart PoweroffPolicy = "restart"
)

// ClockBase is what the guest's clock chip shows.
type ClockBase string

// ClockPause is how a VM's clocks behave during a pause.
type ClockPause string

// Values of ClockPause.
const (
	ClockCatchUp    ClockPause = "catch-up"    // they show the right time afterwards
	ClockStandStill ClockPause = "stand-still" // they resume where they stopped
)

// Clock bases.
const (
	ClockUTC   ClockBase = "utc"   // the chip shows UTC at each start
	ClockLocal ClockBase = "local" // it keeps the time that the guest has set
)

// Limits of the schema.
const (
	MaxVMs        = 1024
	MaxVCPUs      = 64
	MinMemory     = 2 << 20
	MaxMemory     = 1 << 46 // 64 TiB
	MemoryStep    = 2 << 20
	MaxCmdline    = 2047 // bytes; Linux on x86 takes 2048 with the final NUL
	MaxConfigSize = limits.ConfigBytes
	MaxWeight     = 10000
	MaxHidden     = 256 // names in cpuid.hide
	MaxTags       = 32  // of a VM
	MaxModules    = 32
)

// Machines lists the machine versions that this Ringo can run.
func Machines() []string {
	return []string{"ringo-1", machineWithPCI, machineWithFirmware, machineForWindows, "ringo-5"}
}

// machineWithPCI is the first machine version with disks and NICs.
const machineWithPCI = "ringo-2"

// defaultNode is a node that ringo.yaml says nothing about.
func defaultNode() Node {
	return Node{
		Name:     "ringo",
		LogLevel: LogInfo,
		OnPanic:  PanicHalt,
		Console:  NodeConsole{Escape: 0x1d}, // ^]
		LLDP:     true,
	}
}
