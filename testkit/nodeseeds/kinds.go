package nodeseeds

// The base of each kind. A kind's seeds run from its base plus one up to and
// including the next base.
const (
	LUNs          = 0
	Pool          = 1_000_000
	Recovery      = 1_400_000
	NVRAM         = 1_500_000
	NAS           = 1_600_000
	LocalPools    = 1_700_000
	Standby       = 1_800_000
	Firewall      = 1_900_000
	Files         = 1_920_000
	Share         = 1_950_000
	LiveRestore   = 1_955_000
	Live          = 1_960_000
	Full          = 1_970_000
	Suspension    = 1_980_000
	FaultTolerant = 1_990_000
	Changes       = 2_000_000
	Release03     = 3_000_000
	Release04     = 3_500_000

	end = 4_000_000
)

// FaultTolerantPlots is how many seeds it takes to inject each fault on each
// node at each step. Each such seed uses one of four layouts.
const FaultTolerantPlots = 6 * 8 * 2

// Kind is a range of seeds that simulate the same features.
type Kind struct {
	Name, About string
	Base        uint64
	// "make test" runs the kind's first Quick seeds, and "make test-all" its
	// first All seeds. A soak runs Soak further seeds.
	Quick, All, Soak uint64
}

// Kinds lists all kinds, in the order of their bases.
var Kinds = []Kind{
	{"node", "whole nodes with LUNs", LUNs, 4, 400, 80_000},
	{"node-pool", "whole nodes with a cluster pool", Pool, 2, 150, 20_000},
	{"node-recovery", "VMs without HA are recovered from lost nodes", Recovery, 1, 100, 10_000},
	{"node-nvram", "the same with UEFI variables", NVRAM, 0, 30, 3_000},
	{"node-nas", "a cluster pool on an NFS server", NAS, 1, 50, 5_000},
	{"node-local", "nodes on two disks, with local pools", LocalPools, 2, 100, 10_000},
	{"node-standby", "replication between two clusters", Standby, 0, 4, 300},
	{"node-firewall", "VLANs and a firewall", Firewall, 1, 30, 1_000},
	{"node-files", "files are read in backups and snapshots", Files, 1, 20, 1_000},
	{"node-share", "a CD on a failing NAS", Share, 1, 30, 2_000},
	{"node-restore", "VMs run while they are restored", LiveRestore, 1, 60, 3_000},
	{"node-live", "live restarts and panics", Live, 1, 60, 5_000},
	{"node-full", "a guest whose disk lacks space", Full, 0, 40, 2_000},
	{"node-suspension", "HA is suspended and resumed between the faults", Suspension, 0, 30, 3_000},
	{"node-ft", "a fault-tolerant VM", FaultTolerant, 3, 4 * FaultTolerantPlots, 40 * FaultTolerantPlots},
	{"node-change", "faults aimed at changes", Changes, 3, 100, 10_000},
	{"node-release-0.3", "the same with a member of release 0.3", Release03, 0, 30, 3_000},
	{"node-release", "the same with a member of the last release", Release04, 0, 30, 3_000},
}

// SoakBase returns the seed after which a soak begins, if it skips offset
// seeds. The offset wraps around within the kind.
func (k Kind) SoakBase(offset uint64) uint64 {
	last := uint64(end)
	for _, other := range Kinds {
		if other.Base > k.Base {
			last = min(last, other.Base)
		}
	}
	base := k.Base + k.All
	return base + offset%(last-k.Soak-base+1)
}
