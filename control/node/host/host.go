package host

import (
	"cmp"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/api/rolling"
	v1 "ringo/api/v1"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/core/state"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/control/networks"
	"ringo/control/node/load"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/volume"
	"ringo/internal/cpuclaim"
	"ringo/internal/release"
	"ringo/node"
	"ringo/node/admission"
	"ringo/node/health"
	"ringo/node/install"
	"ringo/node/log"
	"ringo/node/ups"
)

// Host describes the node itself: its status, health and hardware.
type Host struct {
	Node    *node.Node
	Cluster *peers.Cluster
	Users   *users.Registry
	Boot    string // identifies this run of the node
	Volumes *volume.Manager
	Meter   *load.Meter
	UPS     *ups.Monitor
	Health  *health.Registry // collects the problems of the other packages
	Moves   func() []v1.Moving
	Update  func() *v1.RollingUpdate
	Tasks   *task.Manager
	Renewed func(certificate string) bool // reports whether ACME renews it; ACME then reports its problems
	// Requested returns the certificates whose keys only this node has.
	Requested func() []keys.Certificate
	Software  string
	Machine   v1.Machine
}

// Status describes the node.
func (h *Host) Status() v1.Node {
	n := h.Node
	memory, dynamic := load.NodeMemory(n)
	used := h.Meter.Latest().Node
	used.Dynamic = dynamic
	b := n.Config.Bundle()
	return v1.Node{
		Name: n.Config.Node().Name, Version: h.Boot, Software: h.Software, Slot: n.Slot(),
		Level: n.Level().String(), CanGoBack: n.CanGoBack(),
		Time: time.Now(), Uptime: n.Uptime().Seconds(), Machine: h.machine(),
		WWPNs: n.WWPNs(), Memory: memory, HostMemory: describeHostMemory(n.Memory.Usage().Heap),
		Own: h.Meter.Latest().Own, CPUReserve: v1.CPUReserve{Total: cpuclaim.Reservable(n.VMs.CPUs()), Reserved: n.VMs.ClaimedCPUs().Percent},
		Load: used, Health: h.health(), Links: h.Links(), Moves: h.Moves(), Update: h.Update(), TasksChanged: h.Tasks.Changed(),
		UploadFormats: v1.NamesOf(volume.UploadFormats()...), Stateless: n.Config.Node().State == "", Adopted: b != nil && install.IsPlaceholder(b),
		NewVMMachine: h.NewVMMachine(), UPS: log.Printable(h.UPS.Status()), SingleBootDisk: n.HasSingleBootDisk(),
		Image: h.runningImage(), NextImage: h.nextImage(), LiveStart: h.liveStart(), Security: h.security(),
	}
}

func describeHostMemory(h admission.HeapUsage) v1.HostMemory {
	return v1.HostMemory{
		Used: h.Used, Limit: h.Limit, Borrowed: h.Borrowed, Other: h.Other,
		VMs: h.Owners[admission.VMs], Pools: h.Owners[admission.Pools], Network: h.Owners[admission.Network], API: h.Owners[admission.API],
	}
}

// health lists what an administrator should look at.
func (h *Host) health() v1.Health {
	problems := []string{}
	var cluster []string
	var details []v1.HealthProblem
	for _, p := range h.Problems() {
		problems = append(problems, log.Printable(p.Text))
		details = append(details, v1.HealthProblem{
			Kind: string(p.Kind), Object: log.Printable(p.Object), Severity: string(cmp.Or(p.Severity, health.Warning)), Cluster: p.Cluster, Text: log.Printable(p.Text),
			VMID: string(p.VM), Advice: fault.PrintableAdvice(p.Advice),
		})
		if p.Kind == health.Membership || p.Kind == health.QuorumDisk {
			cluster = append(cluster, log.Printable(p.Text))
		}
	}
	if h.Cluster.Member != nil && h.Node.GoingDown() {
		cluster = append(cluster, rolling.GoingDown)
	}
	if h.Cluster.Member != nil && h.Node.ImageOnTrial() {
		cluster = append(cluster, "its image is not the default yet, so its next boot uses another")
	}
	return v1.Health{OK: len(problems) == 0, Problems: problems, Details: details, Cluster: cluster, NotReady: h.notReady(), Resync: h.Volumes.Resync(h.Cluster.Self)}
}

// notReady reports whether the node is a member that cannot run HA VMs now. Unlike Problems it
// allows no grace period after a start.
func (h *Host) notReady() bool {
	if h.Cluster.Member == nil {
		return false
	}
	return !h.Cluster.Leased() && h.Cluster.Joined() || !h.Cluster.Member.Healthy()
}

// Problems returns all problems of the node.
func (h *Host) Problems() []health.Problem {
	all := slices.Concat(h.faults(), h.certificateProblems(time.Now()), h.Node.Problems(), h.Health.Problems())
	if m := h.Cluster.Member; m != nil {
		all = append(all, m.Problems()...)
		if own := h.Node.HeartbeatProblems(); own != nil && h.Cluster.Joined() {
			all = append(all, own...)
		}
	}
	h.identifyVMs(all)
	return all
}

// identifyVMs adds the IDs to the problems of VMs. A driver VM has none.
func (h *Host) identifyVMs(problems []health.Problem) {
	for i, p := range problems {
		if name := health.VMOf(p.Object); name != "" && p.Kind != health.DriverVM {
			identity, _ := h.Node.VMs.Identity(name) // a backup job may name a VM that does not exist
			problems[i].VM = identity.ID()
		}
	}
}

// Files lists the files of the bundle that VMs and volumes can be made of.
func (h *Host) Files() (all []v1.File) {
	b := h.Node.Config.Bundle()
	if b == nil {
		return nil
	}
	for _, f := range b.Files() {
		if f.Name != bundle.KeysName && f.Name != bundle.ConfigName {
			all = append(all, v1.File{Name: f.Name, Size: uint64(len(f.Data))})
		}
	}
	return all
}

// NICs lists the host's NICs.
func (h *Host) NICs() (all []v1.NIC) {
	users := map[string]string{}
	for _, n := range h.Node.Networks.List() {
		for _, u := range n.Uplinks {
			users[u] = n.Name
		}
	}
	for _, c := range h.Node.Networks.NICs() {
		x := v1.NIC{Name: c.Name, MAC: c.MAC.String(), Up: c.Up(), Speed: c.Speed(), Driver: c.Driver, Network: users[c.Name]}
		for _, q := range c.Queues() {
			x.Queues = append(x.Queues, v1.NICQueue(q))
		}
		for _, o := range h.Node.Networks.Neighbours(c.Name) {
			y := v1.Neighbour{Name: o.Name, Chassis: o.Chassis, Port: o.Port, PortText: o.PortText, About: o.Description, VLAN: int(o.VLAN)}
			for _, a := range o.Addresses {
				y.Addresses = append(y.Addresses, a.String())
			}
			x.Neighbours = append(x.Neighbours, y)
		}
		all = append(all, x)
	}
	return all
}

// Networks lists the switches and their ports.
func (h *Host) Networks() (all []v1.Network) {
	for _, n := range h.Node.Networks.List() {
		all = append(all, networks.Describe(n))
	}
	return all
}

// Links are the heartbeat links to other members; none outside a cluster.
func (h *Host) Links() (all []v1.Link) {
	if h.Cluster.Member == nil {
		return nil
	}
	for _, l := range h.Cluster.Member.Links() {
		x := v1.Link{
			Node: h.Cluster.Self, Peer: l.Peer, Address: l.Address, Network: l.Network, State: l.State.String(), Since: l.Since,
			RoundTrip: milliseconds(l.RoundTrip), Jitter: milliseconds(l.Jitter), Loss: 100 * l.Loss,
		}
		if l.State == heartbeat.Lost {
			x.Loss = 100
		}
		all = append(all, x)
	}
	return all
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// LocateDisk switches the light at a disk's slot on or off.
func (h *Host) LocateDisk(name string, on bool) error { return h.Node.LocateDisk(name, on) }

// WipeDisk destroys the pool or the config store on a disk that is not in use.
func (h *Host) WipeDisk(name string) error { return h.Node.WipeDisk(name) }

// NetworkChange returns what has become of the last change of the networks.
func (h *Host) NetworkChange() v1.NetworkChange {
	s := h.Node.Rollback.Status()
	x := v1.NetworkChange{State: string(s.State), Missing: s.Missing}
	if x.State == v1.NetworksOnTrial {
		x.Deadline = &s.Deadline
		for _, a := range s.Addresses {
			x.Addresses = append(x.Addresses, a.String())
		}
	}
	return x
}

func (h *Host) machine() v1.Machine {
	m := h.Machine
	m.Nested = h.Nested()
	return m
}

// Nested returns the nested virtualization features that guests can use. It returns nil if the host has none, or
// the node's level is below 0.4.
func (h *Host) Nested() []string {
	if h.Node.Level() < release.Level04 {
		return nil
	}
	return h.Node.VMs.Nested()
}

// NewVMMachine returns the machine version for new VMs with firmware. It returns "" if the node's level is too low
// for that version, or a member does not support it.
func (h *Host) NewVMMachine() string {
	if !h.Allows(release.Level03) {
		return ""
	}
	return state.FeatureRingo4
}

// Allows reports whether the node, and its cluster, may use the features of a release.
func (h *Host) Allows(level release.Level) bool {
	return h.Node.Level() >= level && (h.Cluster.Member == nil || h.Cluster.Member.Allows(level))
}

func (h *Host) liveStart() *v1.LiveStart {
	r := h.Node.LiveStart()
	if r == nil {
		return nil
	}
	s := &v1.LiveStart{Kept: r.Kept, Waiting: r.Waiting, Pause: r.Pause.Seconds(), DiskWait: r.DiskWait.Seconds(), FellBack: r.FellBack}
	for _, err := range r.Lost {
		s.Lost = append(s.Lost, fault.Summary(err))
	}
	return s
}
