package bundle

import (
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"ringo/internal/yamltext"
)

// The tables below are the schema of ringo.yaml; docs/reference/bundle.md describes
// them in the same order.

var topKeys = []key[Bundle]{
	{"node", func(f field, b *Bundle) { nested(f, nodeKeys, &b.Node) }},
	{"networks", func(f field, b *Bundle) { b.Networks = f.networks() }},
	{"pools", func(f field, b *Bundle) { b.Pools = f.pools() }},
	{"san", func(f field, b *Bundle) { b.SANs = f.sans() }},
	{"vms", func(f field, b *Bundle) { b.VMs = f.vms() }},
	{"backup-targets", func(f field, b *Bundle) { b.BackupTargets = f.backupTargets() }},
	{"backup-jobs", func(f field, b *Bundle) { b.BackupJobs = f.backupJobs(b) }},
	{"alerts", func(f field, b *Bundle) { b.Receivers = f.receivers(b) }},
	{"logins", func(f field, b *Bundle) { b.Logins = f.logins(b) }},
}

var nodeKeys = []key[Node]{
	{"name", func(f field, n *Node) { n.Name = f.word(63) }},
	{"site", func(f field, n *Node) { n.Site = f.word(maxSite) }},
	{"loglevel", func(f field, n *Node) { n.LogLevel = choice(f, LogDebug, LogInfo, LogWarn, LogError) }},
	{"onpanic", func(f field, n *Node) { n.OnPanic = choice(f, PanicHalt, PanicReboot) }},
	{"gomaxprocs", func(f field, n *Node) { n.GOMAXPROCS = f.integer(0, 512) }},
	{"console", func(f field, n *Node) { nested(f, nodeConsoleKeys, &n.Console) }},
	{"state", func(f field, n *Node) { n.State = f.device() }},
	{"ntp", func(f field, n *Node) { n.NTP = f.hosts() }},
	{"syslog", func(f field, n *Node) { n.Syslog = f.syslog() }},
	{"ups", func(f field, n *Node) { n.UPS = f.ups() }},
	{"lldp", func(f field, n *Node) { n.LLDP = f.boolean() }},
	{"resync-rate", func(f field, n *Node) { n.ResyncRate = f.size(1<<20, MaxMemory, 1) }},
	{"drivers", func(f field, n *Node) { n.Drivers = f.volume() }},
	{"swap", func(f field, n *Node) { n.Swap = f.swap() }},
	{"memory-unbacked", func(f field, n *Node) { n.MemoryUnbacked = f.size(0, MaxMemory, 1) }},
	{"pci", func(f field, n *Node) { n.PCI = f.pciDevices() }},
}

var nodeConsoleKeys = []key[NodeConsole]{
	{"escape", func(f field, c *NodeConsole) { c.Escape = f.control() }},
	{"login", func(f field, c *NodeConsole) { c.Login = f.boolean() }},
}

var vmKeys = []key[VM]{
	{"name", func(f field, v *VM) { v.Name = f.word(63) }},
	{"tags", func(f field, v *VM) { v.Tags = f.names(MaxTags) }},
	{"notes", func(f field, v *VM) { v.Notes = f.notes() }},
	{"machine", func(f field, v *VM) { v.Machine = choice(f, Machines()...) }},
	{"uuid", func(f field, v *VM) { v.UUID = f.uuid() }},
	{"os", func(f field, v *VM) { v.OS = choice(f, OSLinux, OSWindows) }},
	{"memory", func(f field, v *VM) { v.Memory = f.size(MinMemory, MaxMemory, MemoryStep) }},
	{"memory-min", func(f field, v *VM) { v.MemoryMin = f.size(MinMemory, MaxMemory, MemoryStep) }},
	{"memory-max", func(f field, v *VM) { v.MemoryMax = f.size(MinMemory, MaxMemory, MemoryStep) }},
	{"memory-buffer", func(f field, v *VM) { v.MemoryBuffer = f.percent(0, MaxMemoryBuffer) }},
	{"memory-weight", func(f field, v *VM) { v.MemoryWeight = f.integer(1, MaxWeight) }},
	{"memory-group", func(f field, v *VM) { v.MemoryGroup = f.word(63) }},
	{"vcpus", func(f field, v *VM) { v.VCPUs = f.integer(1, MaxVCPUs) }},
	{"vcpus-max", func(f field, v *VM) { v.VCPUsMax = f.integer(1, MaxVCPUs) }},
	{"cpu-weight", func(f field, v *VM) { v.CPUWeight = f.integer(1, MaxWeight) }},
	{"cpu-cap", func(f field, v *VM) { v.CPUCap = f.percent(1, 100*MaxVCPUs) }},
	{"firmware", func(f field, v *VM) { v.Firmware = choice(f, FirmwareUEFI, FirmwareBIOS) }},
	{"secure-boot", func(f field, v *VM) { v.SecureBoot = f.boolean() }},
	{"tpm", func(f field, v *VM) { v.TPM = f.boolean() }},
	{"boot-order", func(f field, v *VM) { v.BootOrder = f.bootOrder() }},
	{"kernel", func(f field, v *VM) { v.Kernel = f.source() }},
	{"initrd", func(f field, v *VM) { v.Initrd = f.source() }},
	{"cmdline", func(f field, v *VM) { v.Cmdline = f.cmdline() }},
	{"modules", func(f field, v *VM) { v.Modules = f.modules() }},
	{"boot-protocol", func(f field, v *VM) { v.BootProtocol = choice(f, BootAuto, BootLinux, BootPVH, BootMultiboot) }},
	{"autostart", func(f field, v *VM) { v.Autostart = f.boolean() }},
	{"start-order", func(f field, v *VM) { v.StartOrder = f.integer(0, 1<<20) }},
	{"start-delay", func(f field, v *VM) { v.StartDelay = f.duration(24 * time.Hour) }},
	{"on-crash", func(f field, v *VM) { v.OnCrash = choice(f, CrashStop, CrashRestart, CrashKeep) }},
	{"on-poweroff", func(f field, v *VM) { v.OnPoweroff = choice(f, PoweroffStop, PoweroffRestart) }},
	{"console", func(f field, v *VM) { nested(f, vmConsoleKeys, &v.Console) }},
	{"clock", func(f field, v *VM) { v.Clock = choice(f, ClockUTC, ClockLocal) }},
	{"clock-offset", func(f field, v *VM) { v.ClockOffset = f.durationFrom(-14*time.Hour, 14*time.Hour) }},
	{"clock-pause", func(f field, v *VM) { v.ClockPause = choice(f, ClockCatchUp, ClockStandStill) }},
	{"disks", func(f field, v *VM) {
		for _, e := range f.entries(MaxDisks) {
			v.Disks = append(v.Disks, e.disk())
		}
	}},
	{"cdroms", func(f field, v *VM) { v.CDROMs = f.cdroms() }},
	{"nics", func(f field, v *VM) { v.NICs = f.nics() }},
	{"pci", func(f field, v *VM) { v.PCI = f.assignedPCI() }},
	{"cloud-init", func(f field, v *VM) { v.CloudInit = f.cloudInit() }},
	{"cloud-init-slot", func(f field, v *VM) { v.CloudInitSlot = f.integer(FirstDiskSlot, FirstNICSlot-1) }},
	{"agent", func(f field, v *VM) { v.Agent = f.boolean() }},
	{"vsock", func(f field, v *VM) { v.Vsock = f.boolean() }},
	{"snapshot-every", func(f field, v *VM) { v.SnapshotEvery = f.durationFrom(MinSnapshotEvery, MaxSnapshotEvery) }},
	{"snapshot-keep", func(f field, v *VM) { v.SnapshotKeep = f.integer(1, MaxSnapshotKeep) }},
	{"cpuid", func(f field, v *VM) { nested(f, cpuidKeys, &v.CPUID) }},
	{"hyper-v", func(f field, v *VM) { v.HyperV = f.boolean() }},
	{"ignore-msrs", func(f field, v *VM) { v.IgnoreMSRs = f.boolean() }},
	{"debug-exit", func(f field, v *VM) { v.DebugExit = f.boolean() }},
}

var moduleKeys = []key[Module]{
	{"file", func(f field, m *Module) { m.File = f.source() }},
	{"cmdline", func(f field, m *Module) { m.Cmdline = f.cmdline() }},
}

var vmConsoleKeys = []key[VMConsole]{
	{"scrollback", func(f field, c *VMConsole) { c.Scrollback = f.size(4<<10, 16<<20, 1) }},
	{"device", func(f field, c *VMConsole) { c.Device = choice(f, ConsoleSerial, ConsoleVirtio) }},
}

var cpuidKeys = []key[CPUID]{
	{"baseline", func(f field, c *CPUID) { c.Baseline = choice(f, BaselineHost, BaselineV2, BaselineV3) }},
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
	v.checkMSRs(lines, complain)
	v.checkMemory(lines, complain)
	v.checkSchedule(lines, complain)
	v.checkHotplug(complain)
	v.checkPCI(complain)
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
