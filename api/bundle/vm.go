package bundle

import (
	"time"

	"ringo/internal/release"
)

// VM is one virtual machine as ringo.yaml defines it, with the defaults
// filled in.
type VM struct {
	Name          string
	Tags          []string // for searches, and for roles that are limited to some VMs
	Notes         string   // free text for people
	Folder        string   // names with slashes between them; "": none
	Template      bool     // it does not start; other VMs are cloned from it
	Machine       string   // machine version, one of Machines()
	UUID          string   // in lower case; "": one made of the name
	SMBIOSSerial  string   // "": the name
	OS            OS       // "": OSLinux
	Firmware      Firmware // "": the node loads the kernel
	SecureBoot    bool
	TPM           bool
	BootOrder     []string // such as cdrom0 or disk; none: the disks, then the CD drives
	HyperV        bool     // the guest sees Hyper-V's interface
	IgnoreMSRs    bool     // an MSR that does not exist reads as 0, and drops writes
	Nested        bool     // the guest can run a hypervisor
	Disks         []Disk
	CDROMs        []CDROM
	CDROMBus      DiskBus // BusVirtioSCSI, or else they are on SATA
	Unattend      string  // an answer file for Windows, in an extra CD drive after CDROMs
	NICs          []NIC
	PCI           []AssignedPCI
	USB           []AssignedUSB
	Memory        uint64 // RAM in bytes, a multiple of 2 MiB
	MemoryMin     uint64 // 0: not given; see MinMemory
	MemoryMax     uint64 // 0: not given; see MaxMemory
	MemoryBuffer  int    // headroom above the guest's demand, in percent
	MemoryWeight  int    // share of the node's RAM against other VMs
	MemoryGroup   string // VMs among which pages are deduplicated; "": none
	VCPUs         int    // 1 to MaxVCPUs
	VCPUsMax      int    // the limit of hot-add; 0: not given
	CPUWeight     int    // share of the CPUs against other VMs
	CPUCap        int    // upper limit in percent of one CPU; 0: none
	Kernel        string // file of the bundle, or a volume; see VolumeOf
	Initrd        string // the same; "": none
	Cmdline       string
	Modules       []Module // of a PVH or Multiboot kernel, behind the initrd
	BootProtocol  BootProtocol
	Autostart     bool
	StartOrder    int           // lower starts first
	StartDelay    time.Duration // to wait before this VM starts
	OnCrash       CrashPolicy
	OnPoweroff    PoweroffPolicy
	Console       VMConsole
	Clock         ClockBase
	ClockOffset   time.Duration // of a local clock from UTC, until the guest sets it
	ClockPause    ClockPause
	CloudInit     *CloudInit // nil: the guest has no such disk
	CloudInitSlot int        // the PCI slot of that disk; 0: see SlotOfCloudInit
	Agent         bool       // the guest has a port for qemu-guest-agent
	Vsock         bool       // the guest has sockets to the node
	CPUID         CPUID
	DebugExit     bool // a debug-exit port for tests

	CoresPerSocket   int     // 0: all vCPUs are in one socket
	CPUReservation   int     // guaranteed CPU time in percent of one CPU; 0: none
	CPUPins          CPUPins // "": the vCPUs run on any CPU
	SecondSerialPort bool

	MemoryHotAdd     HotAddPolicy   // "": HotAddAuto
	Watchdog         WatchdogAction // "": the VM has none
	Keyboard         string         // the guest's layout; "": en-us
	ShutdownTimeout  time.Duration  // how long the guest may take to shut down; 0: the default
	DeleteProtection bool           // neither the VM nor its disks can be deleted or replaced

	FaultTolerant bool   // a secondary on another node takes over when the VM's node is lost
	SecondarySite string // where the secondary is; "": in the primary's site

	SnapshotEvery time.Duration // between scheduled snapshots; 0: none are taken
	SnapshotKeep  int           // how many of them stay

	at position
}

// defaultVM is a VM before its keys are read.
func defaultVM() VM {
	return VM{
		MemoryBuffer: DefaultMemoryBuffer,
		MemoryWeight: DefaultMemoryWeight,
		VCPUs:        1,
		CPUWeight:    100,
		BootProtocol: BootAuto,
		Autostart:    true,
		StartOrder:   100,
		OnCrash:      CrashStop,
		OnPoweroff:   PoweroffStop,
		Console:      VMConsole{Scrollback: 256 << 10, Device: ConsoleSerial},
		Clock:        ClockUTC,
		ClockPause:   ClockCatchUp,
	}
}

// vmKeys declares the settings of a VM. setting.go explains a row.
var vmKeys = table[VM]{
	// Unique in the bundle. Required.
	{name: "name", read: func(f field, v *VM) { v.Name = f.word(63) }},
	// For searches, and for roles that are limited to some VMs.
	{
		name: "tags", since: release.Level02, live: true, survivesRevert: true,
		read: func(f field, v *VM) { v.Tags = f.names(MaxTags) },
	},
	// Up to 4096 bytes, which every user who sees the VM can read.
	// API: free text
	{
		name: "notes", since: release.Level02, live: true,
		read: func(f field, v *VM) { v.Notes = f.notes() },
	},
	// Where the page files the VM: up to 8 names with slashes between them, such as `Shop/Databases`. It gives no rights.
	{
		name: "folder", since: release.Level05, live: true, survivesRevert: true,
		read: func(f field, v *VM) { v.Folder = f.folder() },
	},
	// The VM is a template: it does not start, and new VMs are cloned from it. Default: `false`.
	{
		name: "template", since: release.Level04, clone: CloneDrops,
		read: func(f field, v *VM) { v.Template = f.boolean() },
	},
	// `ringo-2` adds disks, NICs, `cloud-init`, a virtio console and `vsock`; `ringo-3` firmware, a screen and emulated devices;
	// `ringo-4` what Windows and the BSDs expect; `ringo-5` clock registers for a nested Hyper-V. Default: the oldest that fits;
	// `vm create`, `vm import` and the page write `ringo-4` in place of `ringo-3`.
	// API: version of the virtual machine that the guest sees
	{name: "machine", read: func(f field, v *VM) { v.Machine = choice(f, Machines()...) }},
	// The SMBIOS UUID, to which licences are often bound. Default: derived from the name.
	// API: the SMBIOS UUID. Default: a random one from machine ringo-3 on, else one derived from the name
	{
		name: "uuid", since: release.Level02, clone: CloneDrops,
		read: func(f field, v *VM) { v.UUID = f.uuid() },
	},
	// The SMBIOS serial number, in up to 64 characters. Some licences are bound to it. Default: the VM's name.
	{
		name: "smbios-serial", since: release.Level05, clone: CloneDrops,
		read: func(f field, v *VM) { v.SMBIOSSerial = f.printable(MaxSMBIOSSerial) },
	},
	// `windows` changes these defaults: `firmware: uefi`, `clock: local`, `hyper-v: true`, `bus: nvme`, `model: e1000e`. Default: `linux`.
	// API: windows makes UEFI, NVMe, e1000e, a local clock and Hyper-V's interface the defaults
	{
		name: "os", since: release.Level02,
		read: func(f field, v *VM) { v.OS = choice(f, OSLinux, OSWindows) },
	},
	// RAM at boot, a multiple of 2M. With UEFI, less than 64M logs a warning at
	// each start. Without `memory-min` and `memory-max`, all of it is reserved.
	// Required.
	// API: RAM in bytes, a multiple of 2 MiB
	{name: "memory", read: func(f field, v *VM) { v.Memory = f.size(MinMemory, MaxMemory, MemoryStep) }},
	// RAM that the node never reclaims, from 32M to `memory`. A VM whose minimum is below its maximum is dynamic. Default: `memory`.
	// API: bytes that the node never reclaims. Default: memory
	{
		name: "memory-min", since: release.Level02,
		read: func(f field, v *VM) { v.MemoryMin = f.size(MinMemory, MaxMemory, MemoryStep) },
	},
	// The limit of hot-add by virtio-mem, at least `memory`; needs `ringo-2`. Default: `memory`.
	// API: limit of hot-add in bytes. Default: memory
	{
		name: "memory-max", since: release.Level02,
		read: func(f field, v *VM) { v.MemoryMax = f.size(MinMemory, MaxMemory, MemoryStep) },
	},
	// With `auto` the node also adds memory by itself, when the guest needs it. Default: `auto`.
	// API: manual: the node adds no memory by itself. Default: auto
	{
		name: "memory-hot-add", since: release.Level04,
		read: func(f field, v *VM) { v.MemoryHotAdd = choice(f, HotAddAuto, HotAddManual) },
	},
	// Dynamic VMs: headroom above the guest's demand, in percent. Default: 20.
	// API: for a dynamic VM: headroom above its demand, in percent. Default: 20
	{
		name: "memory-buffer", since: release.Level02,
		read: func(f field, v *VM) { v.MemoryBuffer = f.percent(0, MaxMemoryBuffer) },
	},
	// Dynamic VMs: share against other VMs, when RAM is short. Default: 100.
	// API: for a dynamic VM: its share when RAM is short. Default: 100
	{
		name: "memory-weight", since: release.Level02,
		read: func(f field, v *VM) { v.MemoryWeight = f.integer(1, MaxWeight) },
	},
	// Dynamic VMs: equal compressed pages are stored once among the VMs of a group, which must trust each other.
	// API: for a dynamic VM: the group within which compressed pages are deduplicated
	{
		name: "memory-group", since: release.Level02,
		read: func(f field, v *VM) { v.MemoryGroup = f.word(63) },
	},
	// Virtual processors. Default: 1.
	// API: number of vCPUs
	{name: "vcpus", read: func(f field, v *VM) { v.VCPUs = f.integer(1, MaxVCPUs) }},
	// The limit of CPU hot-add, at least `vcpus`; needs `ringo-3`.
	// API: limit of vCPU hot-add
	{
		name: "vcpus-max", since: release.Level02,
		read: func(f field, v *VM) { v.VCPUsMax = f.integer(1, MaxVCPUs) },
	},
	// Divides the vCPUs into sockets. It must be a divisor of `vcpus` or of `vcpus-max`. Default: all are in one socket.
	// API: cores in each socket, a divisor of vcpus or of vcpus-max. Default: all vCPUs are in one socket
	{
		name: "cores-per-socket", since: release.Level05,
		read: func(f field, v *VM) { v.CoresPerSocket = f.integer(1, MaxVCPUs) },
	},
	// Share against other VMs, when CPUs are short. Default: 100.
	// API: the VM's share when CPUs are short
	{name: "cpu-weight", read: func(f field, v *VM) { v.CPUWeight = f.integer(1, MaxWeight) }},
	// Limit in percent of one CPU, split equally among the vCPUs. Timers and deferred work of devices count, and get at most 80 % of it. 200 or more for each vCPU is no cap.
	// API: CPU limit, in percent of one CPU; 0: no limit
	{name: "cpu-cap", read: func(f field, v *VM) { v.CPUCap = f.percent(1, 100*MaxVCPUs) }},
	// Guaranteed CPU time in percent of one CPU, split equally among the vCPUs. The VM runs only on a node that can reserve it.
	// API: guaranteed CPU time, in percent of one CPU; 0: none
	{
		name: "cpu-reservation", since: release.Level05,
		read: func(f field, v *VM) { v.CPUReservation = f.percent(1, 100*MaxVCPUs) },
	},
	// The node's CPU for each vCPU in turn, such as `2,4-7`. A shorter list is repeated. The VM runs only on a node that has these CPUs.
	// API: the node's CPU for each vCPU in turn, such as 2,4-7; a shorter list is repeated. Default: any
	{
		name: "cpu-pins", since: release.Level05, clone: CloneDrops,
		read: func(f field, v *VM) { v.CPUPins = f.cpuPins() },
	},
	// Boot by firmware; excludes `kernel`, `initrd`, `cmdline` and `modules`. Default: none: the node loads a kernel.
	// API: Default: none, and the node loads the kernel directly
	{
		name: "firmware", since: release.Level02,
		read: func(f field, v *VM) { v.Firmware = choice(f, FirmwareUEFI, FirmwareBIOS) },
	},
	// UEFI starts only what Microsoft's keys have signed. A change resets the UEFI variables, and so the boot entries. Default: `false`.
	{
		name: "secure-boot", since: release.Level02,
		read: func(f field, v *VM) { v.SecureBoot = f.boolean() },
	},
	// A TPM 2.0; needs `firmware`. Default: `false`.
	// API: a TPM 2.0. Default: true when a VM for Windows with UEFI is created, else false
	{
		name: "tpm", since: release.Level03,
		read: func(f field, v *VM) { v.TPM = f.boolean() },
	},
	// Devices by their index in the lists, or all of a kind. Only UEFI boots from a NIC, and only from a virtio one. Default: `[disk, cdrom]`.
	// API: devices such as cdrom0, or all of a kind as disk, cdrom or nic. Default: the disks, then the CD drives
	{
		name: "boot-order", since: release.Level02,
		read: func(f field, v *VM) { v.BootOrder = f.bootOrder() },
	},
	// The kernel that the node loads; `volume:POOL/NAME` names a volume. Default: the Linux on the first disk.
	// API: a file of the bundle, or volume:POOL/NAME. Default: the kernel that is installed on the first disk
	{name: "kernel", read: func(f field, v *VM) { v.Kernel = f.source() }},
	// The initial RAM disk, or the first module of a PVH or Multiboot kernel; also `volume:POOL/NAME`.
	// API: a file of the bundle, or volume:POOL/NAME
	{name: "initrd", read: func(f field, v *VM) { v.Initrd = f.source() }},
	// Up to 2047 bytes; several lines are joined. Without `kernel` it is appended to the disk's own.
	// API: the kernel's command line; without a kernel it is appended to that of the disk
	{name: "cmdline", read: func(f field, v *VM) { v.Cmdline = f.cmdline() }},
	// API: modules of a PVH or Multiboot kernel, loaded after the initrd
	{
		name: "modules", holds: moduleKeys,
		read: func(f field, v *VM) { v.Modules = f.modules() },
	},
	// How the kernel is entered; `auto`: by what its file is. Default: `auto`.
	{name: "boot-protocol", read: func(f field, v *VM) { v.BootProtocol = choice(f, BootAuto, BootLinux, BootPVH, BootMultiboot) }},
	// Start when the node has booted. Default: `true`.
	// API: start with the node. Default: true
	{
		name: "autostart", live: true, clone: CloneDropsFromVM,
		read: func(f field, v *VM) { v.Autostart = f.boolean() },
	},
	// Lower starts first and shuts down last; equal ones start as in the file. Default: 100.
	// API: VMs with a lower value start first. Default: 100
	{
		name: "start-order", live: true,
		read: func(f field, v *VM) { v.StartOrder = f.integer(0, 1<<20) },
	},
	// Wait before this VM starts. Default: `0s`.
	// API: seconds to wait before it starts
	{
		name: "start-delay", live: true,
		read: func(f field, v *VM) { v.StartDelay = f.duration(24 * time.Hour) },
	},
	// How long the guest has to shut down, for `vm shutdown --wait`, `vm reboot` and a restart of its node. Default: `1m`.
	// API: how long the guest has to shut down, such as 10m. Default: 1m
	{
		name: "shutdown-timeout", since: release.Level04, live: true,
		read: func(f field, v *VM) { v.ShutdownTimeout = f.durationFrom(time.Second, MaxShutdownTimeout) },
	},
	// The guest's keyboard layout, which **Paste** on the page uses to type
	// text. Default: `en-us`.
	// API: the guest's keyboard layout, for Paste on the page. Default: en-us
	{
		name: "keyboard", since: release.Level04, live: true,
		read: func(f field, v *VM) {
			v.Keyboard = choice(f, "da", "de", "de-ch", "en-gb", "en-us", "es", "fi", "fr", "it", "no", "pt", "sv")
		},
	},
	// Refuses to delete or replace the VM or a disk that it writes to. Default: `false`.
	// API: neither the VM nor its disks can be deleted or replaced
	{
		name: "delete-protection", since: release.Level04, live: true, clone: CloneDrops, survivesRevert: true,
		read: func(f field, v *VM) { v.DeleteProtection = f.boolean() },
	},
	// After a triple fault, a shutdown or a fault of Ringo that the VM caused; `keep` leaves it for inspection. Default: `stop`.
	{
		name: "on-crash", live: true,
		read: func(f field, v *VM) { v.OnCrash = choice(f, CrashStop, CrashRestart, CrashKeep) },
	},
	// Adds an ACPI watchdog (WDAT), and says what happens when the guest lets
	// it expire; needs `ringo-3`. Default: none.
	// API: adds a watchdog, with its action. Default: none
	{
		name: "watchdog", since: release.Level04,
		read: func(f field, v *VM) {
			v.Watchdog = choice(f, WatchdogReset, WatchdogPoweroff, WatchdogNMI, WatchdogLog)
		},
	},
	// After the guest has powered itself off. Default: `stop`.
	{
		name: "on-poweroff", live: true,
		read: func(f field, v *VM) { v.OnPoweroff = choice(f, PoweroffStop, PoweroffRestart) },
	},
	{
		name: "console", holds: vmConsoleKeys,
		read: func(f field, v *VM) { nested(f, vmConsoleKeys, &v.Console) },
	},
	// Adds COM2, which is `ttyS1` in Linux, with a console of its own. Default: `false`.
	{
		name: "second-serial-port", since: release.Level05,
		read: func(f field, v *VM) { v.SecondSerialPort = f.boolean() },
	},
	// The RTC shows UTC at each start, or keeps the time that the guest has set, as Windows expects. Default: `utc`.
	{name: "clock", read: func(f field, v *VM) { v.Clock = choice(f, ClockUTC, ClockLocal) }},
	// The offset of a `local` clock from UTC, until the guest sets it. Default: `0s`.
	// API: offset of a local clock from UTC until the guest sets it, such as 2h or -5h
	{
		name: "clock-offset", since: release.Level02,
		read: func(f field, v *VM) { v.ClockOffset = f.durationFrom(-14*time.Hour, 14*time.Hour) },
	},
	// Whether the guest's clocks count the time of a pause. The RTC always does. Default: `catch-up`.
	// API: how the guest's clocks behave during a pause
	{name: "clock-pause", read: func(f field, v *VM) { v.ClockPause = choice(f, ClockCatchUp, ClockStandStill) }},
	{
		name: "disks", holds: diskKeys,
		read: func(f field, v *VM) {
			for _, e := range f.entries(MaxAllDisks) {
				v.Disks = append(v.Disks, e.disk())
			}
		},
	},
	{
		name: "cdroms", since: release.Level02, holds: cdromKeys,
		read: func(f field, v *VM) { v.CDROMs = f.cdroms() },
	},
	// The controller of the CD drives. With `virtio-scsi` they get one of their own. Default: `sata`.
	{
		name: "cdrom-bus", since: release.Level05,
		read: func(f field, v *VM) { v.CDROMBus = choice(f, BusSATA, BusVirtioSCSI) },
	},
	// An answer file for Windows Setup and sysprep, as text of up to 64 KiB. The guest gets it in one more CD drive.
	// API: an answer file for Windows Setup and sysprep, which the guest gets in one more CD drive
	{
		name: "unattend", since: release.Level04,
		read: func(f field, v *VM) { v.Unattend = f.unattend() },
	},
	{
		name: "nics", holds: nicKeys,
		read: func(f field, v *VM) { v.NICs = f.nics() },
	},
	// API: PCI devices of the node that the guest drives itself
	{
		name: "pci", since: release.Level03, holds: assignedPCIKeys,
		read: func(f field, v *VM) { v.PCI = f.assignedPCI() },
	},
	// API: USB devices of the node that the guest gets while they are plugged in
	{
		name: "usb", since: release.Level04, holds: assignedUSBKeys,
		read: func(f field, v *VM) { v.USB = f.assignedUSB() },
	},
	// API: cloud-init data, which the guest gets as an additional disk. Default: none
	{
		name: "cloud-init", holds: cloudInitKeys,
		read: func(f field, v *VM) { v.CloudInit = f.cloudInit() },
	},
	// The PCI slot of the disk for cloud-init. Default: as for one more disk.
	// API: PCI slot of the cloud-init disk. Default: the one after the disks
	{
		name: "cloud-init-slot", since: release.Level02,
		read: func(f field, v *VM) { v.CloudInitSlot = f.integer(FirstDiskSlot, FirstNICSlot-1) },
	},
	// The guest has a port for qemu-guest-agent; needs `ringo-2` or later. Default: `false`.
	{
		name: "agent", since: release.Level02,
		read: func(f field, v *VM) { v.Agent = f.boolean() },
	},
	// Programs that listen on AF_VSOCK in the guest can be reached without a network. Default: `false`.
	// API: enable AF_VSOCK sockets to the node
	{name: "vsock", read: func(f field, v *VM) { v.Vsock = f.boolean() }},
	// The interval of scheduled disk snapshots while the VM is on.
	// API: interval of scheduled disk snapshots while the VM is on, such as 1h
	{
		name: "snapshot-every", since: release.Level02, live: true,
		read: func(f field, v *VM) { v.SnapshotEvery = f.durationFrom(MinSnapshotEvery, MaxSnapshotEvery) },
	},
	// How many scheduled snapshots are kept. Required with `snapshot-every`.
	// API: number of scheduled snapshots to keep
	{
		name: "snapshot-keep", since: release.Level02, live: true,
		read: func(f field, v *VM) { v.SnapshotKeep = f.integer(1, MaxSnapshotKeep) },
	},
	{
		name: "cpuid", holds: cpuidKeys,
		read: func(f field, v *VM) { nested(f, cpuidKeys, &v.CPUID) },
	},
	// The guest sees Hyper-V's paravirtual interface. Default: `false`.
	// API: offer Hyper-V's interface. Default: true for Windows
	{
		name: "hyper-v", since: release.Level02,
		read: func(f field, v *VM) { v.HyperV = f.boolean() },
	},
	// An MSR that does not exist reads as 0 and drops writes, instead of raising #GP. The log names it either way. Needs `ringo-4`. Default: `true` for Windows on `ringo-4`.
	// API: an MSR that does not exist reads as 0 and drops writes. Needs machine ringo-4, where it is the default for
	// Windows
	{
		name: "ignore-msrs", since: release.Level03,
		read: func(f field, v *VM) { v.IgnoreMSRs = f.boolean() },
	},
	// The guest can run a hypervisor of its own: it sees AMD-V or VT-x. Needs `ringo-4`. Default: `false`.
	// API: nested virtualization: the guest can run a hypervisor. Needs machine ringo-4
	{
		name: "nested", since: release.Level04,
		read: func(f field, v *VM) { v.Nested = f.boolean() },
	},
	// For an HA VM: when its node is lost, a secondary on another node takes
	// over without a restart. Default: `false`.
	// API: for an HA VM: a secondary on another node continues it without a restart when its node is lost
	{
		name: "fault-tolerant", since: release.Level04, live: true, clone: CloneDrops, survivesRevert: true,
		read: func(f field, v *VM) { v.FaultTolerant = f.boolean() },
	},
	// The site of the secondary. While the VM itself runs there, the secondary is in another site. Default: the VM's site.
	// API: the site of the secondary; while the VM itself runs there, another site. Default: the VM's site
	{
		name: "secondary-site", since: release.Level04, live: true, clone: CloneDrops, survivesRevert: true,
		read: func(f field, v *VM) { v.SecondarySite = f.word(maxSite) },
	},
	// Adds a port by which test guests exit with a code. Default: `false`.
	{name: "debug-exit", read: func(f field, v *VM) { v.DebugExit = f.boolean() }},
}

var moduleKeys = table[Module]{
	// One of at most 32 further modules of a PVH or Multiboot kernel; also `volume:POOL/NAME`. Required.
	// API: a file of the bundle, or volume:POOL/NAME
	{name: "file", read: func(f field, m *Module) { m.File = f.source() }},
	// The module's command line, up to 2047 bytes.
	{name: "cmdline", read: func(f field, m *Module) { m.Cmdline = f.cmdline() }},
}

var vmConsoleKeys = table[VMConsole]{
	// Output of the serial console that is kept. Less is kept when host memory is short. Default: `256K`.
	// API: bytes of output that are kept
	{name: "scrollback", read: func(f field, c *VMConsole) { c.Scrollback = f.size(4<<10, 16<<20, 1) }},
	// `virtio` adds `hvc0` beside `ttyS0`. Both are shown; input goes to the one that has printed last. Default: `serial`.
	{name: "device", read: func(f field, c *VMConsole) { c.Device = choice(f, ConsoleSerial, ConsoleVirtio) }},
}

var cpuidKeys = table[CPUID]{
	// The CPU model. A named one migrates between Intel and AMD (v2: servers from 2012; v3: from 2014, AMD from 2017),
	// reports Intel as the vendor, and has 512 GiB of addresses. Default: `host`; for HA VMs, the features of all nodes.
	// API: the CPU that the guest sees on every node; host: that of its first node. Default: host, or for an HA VM the
	// cluster's baseline
	{name: "baseline", read: func(f field, c *CPUID) { c.Baseline = choice(f, BaselineHost, BaselineV2, BaselineV3) }},
	// Processor features that the guest does not see; `kvm` hides KVM's paravirtual interface.
	{name: "hide", read: func(f field, c *CPUID) {
		for _, e := range f.words(MaxHidden) {
			c.Hide = append(c.Hide, e.word(32))
		}
	}},
}
