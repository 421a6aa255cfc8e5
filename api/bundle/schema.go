package bundle

import (
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"ringo/internal/yamltext"
)

// The tables of keys are the schema of ringo.yaml. docs/reference/bundle.md is generated from them: the comment
// above a row has the key's meaning, and may end with "Default: X." or "Required.". Ranges come from the parser.

var topKeys = []key[Bundle]{
	{"node", func(f field, b *Bundle) { nested(f, nodeKeys, &b.Node) }},
	{"networks", func(f field, b *Bundle) { b.Networks = f.networks(b) }},
	{"pools", func(f field, b *Bundle) { b.Pools = f.pools() }},
	{"san", func(f field, b *Bundle) { b.SANs = f.sans() }},
	{"vms", func(f field, b *Bundle) { b.VMs = f.vms() }},
	{"shares", func(f field, b *Bundle) { b.Shares = f.shares(b) }},
	{"backup-targets", func(f field, b *Bundle) { b.BackupTargets = f.backupTargets() }},
	{"backup-jobs", func(f field, b *Bundle) { b.BackupJobs = f.backupJobs(b) }},
	{"alerts", func(f field, b *Bundle) { b.Receivers = f.receivers(b) }},
	{"logins", func(f field, b *Bundle) { b.Logins = f.logins(b) }},
	{"firewall-groups", func(f field, b *Bundle) { b.FirewallGroups = f.firewallGroups(b) }},
	{"address-sets", func(f field, b *Bundle) { b.AddressSets = f.addressSets() }},
}

var nodeKeys = []key[Node]{
	// The node's name. Default: `ringo`.
	{"name", func(f field, n *Node) { n.Name = f.word(63) }},
	// The room or data centre of the node.
	{"site", func(f field, n *Node) { n.Site = f.word(maxSite) }},
	// The lowest level that is logged. Default: `info`.
	{"loglevel", func(f field, n *Node) { n.LogLevel = choice(f, LogDebug, LogInfo, LogWarn, LogError) }},
	// What the node does after a panic of its own. Default: `halt`.
	{"onpanic", func(f field, n *Node) { n.OnPanic = choice(f, PanicHalt, PanicReboot) }},
	// Threads that run Go at once; 0: one per CPU. Default: 0.
	{"gomaxprocs", func(f field, n *Node) { n.GOMAXPROCS = f.integer(0, 512) }},
	{"console", func(f field, n *Node) { nested(f, nodeConsoleKeys, &n.Console) }},
	// The disk or partition of the config store, which keeps changes across restarts. The installer writes `mirror-ID` for two disks.
	{"state", func(f field, n *Node) { n.State = f.device() }},
	// Time servers, the preferred one first. Without any, the machine's clock
	// is used. Default: the servers that DHCP names.
	{"ntp", func(f field, n *Node) { n.NTP = f.hosts() }},
	// A syslog server that gets the log (RFC 5424): UDP port 514, or TCP with
	// `tcp://`. Missed lines are sent later, and dropped lines are logged. Over
	// UDP, the node may not notice that the server is gone.
	{"syslog", func(f field, n *Node) { n.Syslog = f.syslog() }},
	{"ups", func(f field, n *Node) { n.UPS = f.ups() }},
	// Announce name, addresses and ports on the uplinks. `nic neighbours` works without it. Default: `true`.
	{"lldp", func(f field, n *Node) { n.LLDP = f.boolean() }},
	// Bytes a second that the node copies for the resync of mirrors. Default: `100M`.
	{"resync-rate", func(f field, n *Node) { n.ResyncRate = f.size(1<<20, MaxMemory, 1) }},
	// A volume with the driver pack, in a pool on a disk with a native driver. It is read at the start, if the boot loader has passed no pack.
	{"drivers", func(f field, n *Node) { n.Drivers = f.volume() }},
	{"swap", func(f field, n *Node) { n.Swap = f.swap() }},
	// How much memory of dynamic VMs the node admits without RAM or swap behind
	// it. VMs wait if they all use it. Default: 0.
	{"memory-unbacked", func(f field, n *Node) { n.MemoryUnbacked = f.size(0, MaxMemory, 1) }},
	{"pci", func(f field, n *Node) { n.PCI = f.pciDevices() }},
}

var nodeConsoleKeys = []key[NodeConsole]{
	// The key that switches from a guest's console to Ringo's; quote it. Default: `"^]"`.
	{"escape", func(f field, c *NodeConsole) { c.Escape = f.control() }},
	// Ringo's console asks for an administrator's name and password. Default: `false`.
	{"login", func(f field, c *NodeConsole) { c.Login = f.boolean() }},
}

var vmKeys = []key[VM]{
	// Unique in the bundle. Required.
	{"name", func(f field, v *VM) { v.Name = f.word(63) }},
	// For searches, and for roles that are limited to some VMs.
	{"tags", func(f field, v *VM) { v.Tags = f.names(MaxTags) }},
	// Up to 4096 bytes, which every user who sees the VM can read.
	{"notes", func(f field, v *VM) { v.Notes = f.notes() }},
	// The VM is a template: it does not start, and new VMs are cloned from it. Default: `false`.
	{"template", func(f field, v *VM) { v.Template = f.boolean() }},
	// `ringo-2` adds disks, NICs, `cloud-init`, a virtio console and `vsock`; `ringo-3` firmware, a screen and emulated devices;
	// `ringo-4` what Windows and the BSDs expect. Default: the oldest that fits; `vm create`, `vm import` and the page write the newest.
	{"machine", func(f field, v *VM) { v.Machine = choice(f, Machines()...) }},
	// The SMBIOS UUID, to which licences are often bound. Default: derived from the name.
	{"uuid", func(f field, v *VM) { v.UUID = f.uuid() }},
	// `windows` changes these defaults: `firmware: uefi`, `clock: local`, `hyper-v: true`, `bus: nvme`, `model: e1000e`. Default: `linux`.
	{"os", func(f field, v *VM) { v.OS = choice(f, OSLinux, OSWindows) }},
	// RAM at boot, a multiple of 2M. With UEFI, less than 64M logs a warning at
	// each start. Without `memory-min` and `memory-max`, all of it is reserved.
	// Required.
	{"memory", func(f field, v *VM) { v.Memory = f.size(MinMemory, MaxMemory, MemoryStep) }},
	// RAM that the node never reclaims, from 32M to `memory`. A VM whose minimum is below its maximum is dynamic. Default: `memory`.
	{"memory-min", func(f field, v *VM) { v.MemoryMin = f.size(MinMemory, MaxMemory, MemoryStep) }},
	// The limit of hot-add by virtio-mem, at least `memory`; needs `ringo-2`. Default: `memory`.
	{"memory-max", func(f field, v *VM) { v.MemoryMax = f.size(MinMemory, MaxMemory, MemoryStep) }},
	// With `auto` the node also adds memory by itself, when the guest needs it. Default: `auto`.
	{"memory-hot-add", func(f field, v *VM) { v.MemoryHotAdd = choice(f, HotAddAuto, HotAddManual) }},
	// Dynamic VMs: headroom above the guest's demand, in percent. Default: 20.
	{"memory-buffer", func(f field, v *VM) { v.MemoryBuffer = f.percent(0, MaxMemoryBuffer) }},
	// Dynamic VMs: share against other VMs, when RAM is short. Default: 100.
	{"memory-weight", func(f field, v *VM) { v.MemoryWeight = f.integer(1, MaxWeight) }},
	// Dynamic VMs: equal compressed pages are stored once among the VMs of a group, which must trust each other.
	{"memory-group", func(f field, v *VM) { v.MemoryGroup = f.word(63) }},
	// Virtual processors. Default: 1.
	{"vcpus", func(f field, v *VM) { v.VCPUs = f.integer(1, MaxVCPUs) }},
	// The limit of CPU hot-add, at least `vcpus`; needs `ringo-3`.
	{"vcpus-max", func(f field, v *VM) { v.VCPUsMax = f.integer(1, MaxVCPUs) }},
	// Share against other VMs, when CPUs are short. Default: 100.
	{"cpu-weight", func(f field, v *VM) { v.CPUWeight = f.integer(1, MaxWeight) }},
	// Limit in percent of one CPU, split equally among the vCPUs. Timers and deferred work of devices count, and get at most 80 % of it. 200 or more for each vCPU is no cap.
	{"cpu-cap", func(f field, v *VM) { v.CPUCap = f.percent(1, 100*MaxVCPUs) }},
	// Boot by firmware; excludes `kernel`, `initrd`, `cmdline` and `modules`. Default: none: the node loads a kernel.
	{"firmware", func(f field, v *VM) { v.Firmware = choice(f, FirmwareUEFI, FirmwareBIOS) }},
	// UEFI starts only what Microsoft's keys have signed. A change resets the UEFI variables, and so the boot entries. Default: `false`.
	{"secure-boot", func(f field, v *VM) { v.SecureBoot = f.boolean() }},
	// A TPM 2.0; needs `firmware`. Default: `false`.
	{"tpm", func(f field, v *VM) { v.TPM = f.boolean() }},
	// Devices by their index in the lists, or all of a kind. Only UEFI boots from a NIC, and only from a virtio one. Default: `[disk, cdrom]`.
	{"boot-order", func(f field, v *VM) { v.BootOrder = f.bootOrder() }},
	// The kernel that the node loads; `volume:POOL/NAME` names a volume. Default: the Linux on the first disk.
	{"kernel", func(f field, v *VM) { v.Kernel = f.source() }},
	// The initial RAM disk, or the first module of a PVH or Multiboot kernel; also `volume:POOL/NAME`.
	{"initrd", func(f field, v *VM) { v.Initrd = f.source() }},
	// Up to 2047 bytes; several lines are joined. Without `kernel` it is appended to the disk's own.
	{"cmdline", func(f field, v *VM) { v.Cmdline = f.cmdline() }},
	{"modules", func(f field, v *VM) { v.Modules = f.modules() }},
	// How the kernel is entered; `auto`: by what its file is. Default: `auto`.
	{"boot-protocol", func(f field, v *VM) { v.BootProtocol = choice(f, BootAuto, BootLinux, BootPVH, BootMultiboot) }},
	// Start when the node has booted. Default: `true`.
	{"autostart", func(f field, v *VM) { v.Autostart = f.boolean() }},
	// Lower starts first and shuts down last; equal ones start as in the file. Default: 100.
	{"start-order", func(f field, v *VM) { v.StartOrder = f.integer(0, 1<<20) }},
	// Wait before this VM starts. Default: `0s`.
	{"start-delay", func(f field, v *VM) { v.StartDelay = f.duration(24 * time.Hour) }},
	// How long the guest has to shut down, for `vm shutdown --wait`, `vm reboot` and a restart of its node. Default: `1m`.
	{"shutdown-timeout", func(f field, v *VM) { v.ShutdownTimeout = f.durationFrom(time.Second, MaxShutdownTimeout) }},
	// The guest's keyboard layout, which **Paste** on the page uses to type
	// text. Default: `en-us`.
	{"keyboard", func(f field, v *VM) {
		v.Keyboard = choice(f, "da", "de", "de-ch", "en-gb", "en-us", "es", "fi", "fr", "it", "no", "pt", "sv")
	}},
	// Refuses to delete or replace the VM or a disk that it writes to. Default: `false`.
	{"delete-protection", func(f field, v *VM) { v.DeleteProtection = f.boolean() }},
	// After a triple fault, a shutdown or a fault of Ringo that the VM caused; `keep` leaves it for inspection. Default: `stop`.
	{"on-crash", func(f field, v *VM) { v.OnCrash = choice(f, CrashStop, CrashRestart, CrashKeep) }},
	// Adds an ACPI watchdog (WDAT), and says what happens when the guest lets
	// it expire; needs `ringo-3`. Default: none.
	{"watchdog", func(f field, v *VM) {
		v.Watchdog = choice(f, WatchdogReset, WatchdogPoweroff, WatchdogNMI, WatchdogLog)
	}},
	// After the guest has powered itself off. Default: `stop`.
	{"on-poweroff", func(f field, v *VM) { v.OnPoweroff = choice(f, PoweroffStop, PoweroffRestart) }},
	{"console", func(f field, v *VM) { nested(f, vmConsoleKeys, &v.Console) }},
	// The RTC shows UTC at each start, or keeps the time that the guest has set, as Windows expects. Default: `utc`.
	{"clock", func(f field, v *VM) { v.Clock = choice(f, ClockUTC, ClockLocal) }},
	// The offset of a `local` clock from UTC, until the guest sets it. Default: `0s`.
	{"clock-offset", func(f field, v *VM) { v.ClockOffset = f.durationFrom(-14*time.Hour, 14*time.Hour) }},
	// Whether the guest's clocks count the time of a pause. The RTC always does. Default: `catch-up`.
	{"clock-pause", func(f field, v *VM) { v.ClockPause = choice(f, ClockCatchUp, ClockStandStill) }},
	{"disks", func(f field, v *VM) {
		for _, e := range f.entries(MaxDisks) {
			v.Disks = append(v.Disks, e.disk())
		}
	}},
	{"cdroms", func(f field, v *VM) { v.CDROMs = f.cdroms() }},
	// An answer file for Windows Setup and sysprep, as text of up to 64 KiB. The guest gets it in one more CD drive.
	{"unattend", func(f field, v *VM) { v.Unattend = f.unattend() }},
	{"nics", func(f field, v *VM) { v.NICs = f.nics() }},
	{"pci", func(f field, v *VM) { v.PCI = f.assignedPCI() }},
	{"usb", func(f field, v *VM) { v.USB = f.assignedUSB() }},
	{"cloud-init", func(f field, v *VM) { v.CloudInit = f.cloudInit() }},
	// The PCI slot of the disk for cloud-init. Default: as for one more disk.
	{"cloud-init-slot", func(f field, v *VM) { v.CloudInitSlot = f.integer(FirstDiskSlot, FirstNICSlot-1) }},
	// The guest has a port for qemu-guest-agent; needs `ringo-2` or later. Default: `false`.
	{"agent", func(f field, v *VM) { v.Agent = f.boolean() }},
	// Programs that listen on AF_VSOCK in the guest can be reached without a network. Default: `false`.
	{"vsock", func(f field, v *VM) { v.Vsock = f.boolean() }},
	// The interval of scheduled disk snapshots while the VM is on.
	{"snapshot-every", func(f field, v *VM) { v.SnapshotEvery = f.durationFrom(MinSnapshotEvery, MaxSnapshotEvery) }},
	// How many scheduled snapshots are kept. Required with `snapshot-every`.
	{"snapshot-keep", func(f field, v *VM) { v.SnapshotKeep = f.integer(1, MaxSnapshotKeep) }},
	{"cpuid", func(f field, v *VM) { nested(f, cpuidKeys, &v.CPUID) }},
	// The guest sees Hyper-V's paravirtual interface. Default: `false`.
	{"hyper-v", func(f field, v *VM) { v.HyperV = f.boolean() }},
	// An MSR that does not exist reads as 0 and drops writes, instead of raising #GP. The log names it either way. Needs `ringo-4`. Default: `true` for Windows on `ringo-4`.
	{"ignore-msrs", func(f field, v *VM) { v.IgnoreMSRs = f.boolean() }},
	// The guest can run a hypervisor of its own: it sees AMD-V or VT-x. Needs `ringo-4`. Default: `false`.
	{"nested", func(f field, v *VM) { v.Nested = f.boolean() }},
	// For an HA VM: when its node is lost, a secondary on another node takes
	// over without a restart. Default: `false`.
	{"fault-tolerant", func(f field, v *VM) { v.FaultTolerant = f.boolean() }},
	// The site of the secondary. While the VM itself runs there, the secondary is in another site. Default: the VM's site.
	{"secondary-site", func(f field, v *VM) { v.SecondarySite = f.word(maxSite) }},
	// Adds a port by which test guests exit with a code. Default: `false`.
	{"debug-exit", func(f field, v *VM) { v.DebugExit = f.boolean() }},
}

var moduleKeys = []key[Module]{
	// One of at most 32 further modules of a PVH or Multiboot kernel; also `volume:POOL/NAME`. Required.
	{"file", func(f field, m *Module) { m.File = f.source() }},
	// The module's command line, up to 2047 bytes.
	{"cmdline", func(f field, m *Module) { m.Cmdline = f.cmdline() }},
}

var vmConsoleKeys = []key[VMConsole]{
	// Output of the serial console that is kept. Less is kept when host memory is short. Default: `256K`.
	{"scrollback", func(f field, c *VMConsole) { c.Scrollback = f.size(4<<10, 16<<20, 1) }},
	// `virtio` adds `hvc0` beside `ttyS0`. Both are shown; input goes to the one that has printed last. Default: `serial`.
	{"device", func(f field, c *VMConsole) { c.Device = choice(f, ConsoleSerial, ConsoleVirtio) }},
}

var cpuidKeys = []key[CPUID]{
	// The CPU model. A named one migrates between Intel and AMD (v2: servers from 2012; v3: from 2014, AMD from 2017),
	// reports Intel as the vendor, and has 512 GiB of addresses. Default: `host`; for HA VMs, the features of all nodes.
	{"baseline", func(f field, c *CPUID) { c.Baseline = choice(f, BaselineHost, BaselineV2, BaselineV3) }},
	// Processor features that the guest does not see; `kvm` hides KVM's paravirtual interface.
	{"hide", func(f field, c *CPUID) {
		for _, e := range f.words(MaxHidden) {
			c.Hide = append(c.Hide, e.word(32))
		}
	}},
}

// requiredKeys are the keys of a VM that have no default. One with a disk or with firmware can do
// without a kernel: it boots what is installed there.
var requiredKeys = []string{"name", "memory", "kernel"}

// bundle reads the whole text of ringo.yaml.
func (d *decoder) bundle(text []byte) *Bundle {
	b := &Bundle{Node: defaultNode()}
	if top := d.parse(text, yamltext.ConfigValues(text)); top != nil {
		mapping(field{d, "", top}, topKeys, b)
		d.join(b)
		d.joinSwap(b)
		for _, check := range d.later {
			check()
		}
	}
	return b
}

// vms reads the list of VM definitions; names are unique.
func (f field) vms() []VM {
	var list []VM
	first := map[string]int{} // line of the VM that has the name
	for _, e := range f.entries(MaxVMs) {
		v := e.vm()
		if line, ok := first[v.Name]; ok && v.Name != "" {
			p := v.Problem("name", ErrDuplicate, "the VM of line %d has the name %s too", line, quote(v.Name))
			f.d.report(p)
		} else {
			first[v.Name] = v.at.line
		}
		list = append(list, v)
	}
	return list
}

func (f field) vm() VM {
	v := defaultVM()
	lines := mapping(f, vmKeys, &v)
	v.at = position{prefix: f.key, line: f.node.Line, lines: lines}
	if f.node.Kind != yaml.MappingNode {
		return v
	}
	if v.OS == OSWindows {
		v.windowsDefaults(lines)
	}
	complain := func(key string, err error, format string, args ...any) {
		f.d.report(v.Problem(key, err, format, args...))
	}
	v.checkFirmware(lines, complain)
	v.checkNested(complain)
	v.checkMSRs(lines, complain)
	v.checkMemory(lines, complain)
	v.checkSchedule(lines, complain)
	v.checkHotplug(complain)
	v.checkPCI(complain)
	v.checkUSB(complain)
	v.checkFaultTolerance(complain)
	for _, name := range requiredKeys {
		if lines[name] == 0 && (name != "kernel" || len(v.Disks) == 0 && v.Firmware == "") {
			field{f.d, joinKey(f.key, name), f.node}.problem(ErrMissing, "every VM needs %s", strings.Join(requiredKeys, ", "))
		}
	}
	for _, name := range []string{"initrd", "modules"} {
		if lines["kernel"] == 0 && len(v.Disks) > 0 && v.Firmware == "" && lines[name] != 0 {
			f.d.report(v.Problem(name, ErrValue, "it goes with a kernel, and the VM has none; name the kernel too, or leave both to the disk"))
		}
	}
	return v
}

// modules reads the list of modules.
func (f field) modules() []Module {
	var list []Module
	for _, e := range f.entries(MaxModules) {
		var m Module
		if lines := mapping(e, moduleKeys, &m); lines != nil && lines["file"] == 0 {
			field{f.d, joinKey(e.key, "file"), e.node}.problem(ErrMissing, "every module needs it")
		}
		list = append(list, m)
	}
	return list
}
