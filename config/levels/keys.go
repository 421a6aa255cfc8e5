package levels

import (
	"fmt"
	"strings"

	"ringo/api/bundle"
	"ringo/internal/lazyregexp"
	"ringo/internal/release"
)

// keys lists the keys added after release 0.1, by the release that added them. Paths omit list indices. A key also
// covers the keys nested in it. The keys of a VM are not here: their rows in api/bundle state their levels.
var keys = map[release.Level][]string{
	release.Level02: {
		"node.site", "node.resync-rate", "node.swap", "node.memory-unbacked",
		"networks.bond", "networks.lacp-rate", "networks.bond-hash", "san.site",
	},
	release.Level03: {
		"node.ups", "node.drivers", "node.pci",
		"pools.sector", "san.wwpns", "san.sessions", "backup-targets", "backup-jobs", "alerts", "logins",
	},
	release.Level04: {
		"node.ups.below-charge", "node.ups.after", "logins.parameters",
		"backup-jobs.verify-within", "backup-jobs.test-every", "backup-jobs.test-pool",
		"shares", "pools.id", "networks.nat", "networks.nat-via", "networks.forwards",
		"networks.on", "networks.routes", "networks.allowed-sources", "firewall-groups", "address-sets",
	},
	release.Level05: {
		"networks.node-vlan", "firewall-groups.priority", "backup-jobs.notes", "backup-jobs.summary", "backup-jobs.summary-to",
		"networks.former-names", "node.banner", "node.migration-rate",
	},
}

// values lists the values that were added in a later release than their key.
var values = []struct {
	level     release.Level
	key, what string
	pattern   *lazyregexp.Regexp
}{
	{release.Level02, "vms.machine", "the machine ringo-3", lazyregexp.New(`(?i)ringo-3`)},
	{release.Level02, "vms.clock", "clock: local", lazyregexp.New(`(?i)local`)},
	{release.Level02, "vms.cloud-init.password", "a yescrypt hash in cloud-init.password", lazyregexp.New(`^\$y\$`)},
	{release.Level02, "san.target", "a SAN with NVMe/TCP", lazyregexp.New(`^nqn\.`)},
	{release.Level03, "vms.machine", "the machine ringo-4", lazyregexp.New(`(?i)ringo-4`)},
	{release.Level04, "backup-jobs.skip-disks", "the name of a disk in skip-disks", lazyregexp.New(`:[\d_.-]*[A-Za-z/]`)},
	{release.Level04, "backup-targets.url", "a backup target on NFS or SMB", lazyregexp.New(`(?i)^(nfs|smb):`)},
	{release.Level04, "node.state", "a mirrored node.state", lazyregexp.New(`^mirror-`)},
	{release.Level04, "networks.bond", "bond: static", lazyregexp.New(`(?i)static`)},
	{release.Level04, "logins.groups.role", "the role own", lazyregexp.New(`(?i)^own$`)},
	{release.Level04, "alerts.template", "a template with the fields of an event", lazyregexp.New(`\{\{(id|event|action|kind|object)\}\}`)},
	{release.Level05, "vms.machine", "the machine ringo-5", lazyregexp.New(`(?i)ringo-5`)},
	{release.Level05, "vms.disks.bus", "a SCSI bus", lazyregexp.New(`(?i)scsi`)},
	{release.Level05, "vms.nics.model", "model: vmxnet3", lazyregexp.New(`(?i)vmxnet3`)},
	{release.Level05, "backup-jobs.skip-disks", "a disk's number above 15 in skip-disks", isHighDiskNumber},
	{release.Level05, "firewall-groups.in.allow", namedService, isNamedService},
	{release.Level05, "firewall-groups.in.deny", namedService, isNamedService},
	{release.Level05, "firewall-groups.out.allow", namedService, isNamedService},
	{release.Level05, "firewall-groups.out.deny", namedService, isNamedService},
	{release.Level05, "networks.forwards", newForward, isNewForward},
	{release.Level05, "shares.url", unescapedURL, needsEscapes},
	{release.Level05, "backup-targets.url", unescapedURL, needsEscapes},
}

var isHighDiskNumber = lazyregexp.New(`:\+?0*(1[6-9]|[2-9]\d)\s*($|,)`)

// bootOrderOf04 is how many entries of a VM's boot-order release 0.4 takes.
const bootOrderOf04 = bundle.MaxDisks + bundle.MaxCDROMs + bundle.MaxNICs

var longBootOrder = Need{release.Level05, fmt.Sprintf("a boot-order of more than %d entries", bootOrderOf04)}

const namedService = "the name of a service in a firewall rule, such as https,"

var isNamedService = lazyregexp.New(`(?i)(^|[\s,])(` + strings.Join(bundle.ServiceNames(), "|") + `)($|[\s,])`)

const newForward = "a forward of a range of ports, of tcp/443 or of port 7443"

var isNewForward = lazyregexp.New(`(?i)/\d+-|:\d+-|tcp/0*443\b|/0*7443\b`)

const unescapedURL = "a share's URL with a character that 0.4 takes only as an escape, such as %23 for #, or %5C for \\,"

// needsEscapes matches the URL of a share that has a special character in its user, a # before its end, or a % that
// begins no escape.
var needsEscapes = lazyregexp.New(`(?i)^(nfs|smb)://([^/]*[^-\w.:~!$&'()*+,;=%@/][^/]*@|.*#.|.*%([^0-9a-f]|.[^0-9a-f]|.?$))`)
