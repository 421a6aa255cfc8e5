package bundle

import (
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/internal/yamltext"
)

// The tables of keys are the schema of ringo.yaml. docs/reference/bundle.md is generated from them: the comment
// above a row has the key's meaning, and may end with "Default: X." or "Required.". Ranges come from the parser.
// The tables of a VM's keys begin in vm.go.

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
	// What the node does after a panic of its own, unless it can restart live. Default: `halt`.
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
	// Bytes a second that all migrations between the cluster's nodes may send together. Default: no limit.
	{"migration-rate", func(f field, n *Node) { n.MigrationRate = f.size(1<<20, MaxMemory, 1) }},
	// Plain text of at most 4096 bytes that is shown before a login: on the page, at the serial console and by `ringoctl login`.
	{"banner", func(f field, n *Node) { n.Banner = f.banner() }},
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
	v.checkCPUs(complain)
	v.checkSCSI(complain)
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
