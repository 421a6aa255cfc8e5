package node

import (
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/internal/wait"
	"ringo/node/health"
	"ringo/node/storage"
	"ringo/node/vm"
)

// checkTime is between two looks for problems.
const checkTime = 5 * time.Second

// Problems lists what is wrong with memory, pools, LUNs and the disks of VMs now.
func (n *Node) Problems() (all []health.Problem) {
	if n.Memory.Usage().Shortage() != nil {
		all = append(all, health.Warningf(health.HostMemory, "", "Ringo's own memory is near its limit, so the node takes no new work; stop a VM or migrate one away"))
	}
	for _, p := range n.Pools.List() {
		if problem := p.Shortage(); problem.Kind != "" {
			all = append(all, storage.OfPool(p.Name, problem))
		}
		if err := p.MergeError(); err != nil {
			all = append(all, health.Warningf(health.Snapshot, "pool "+p.Name, "the pool %s has failed at %v", p.Name, err))
		}
	}
	all = slices.Concat(all, n.Overcommit.Problems(), n.Pools.ClusterProblems(), n.Pools.EncryptionProblems(), n.SAN.Problems(), n.Shares.Problems(), n.Networks.Problems(), n.Housekeeper.Problems(), n.DriverVMs.Problems(),
		n.Pools.LimitProblems(), n.settingsLimitProblems(), n.Disks.Problems(), n.smart.Problems(), n.HardwareErrors.Problems(), n.trialProblems(), n.bootDiskProblems(),
		n.sealProblems(), n.mitigationProblems(), n.panicProblems())
	all = n.withStarvedVMs(all)
	if s := n.syslog.Load(); s != nil {
		if err := s.Problem(); err != nil {
			all = append(all, health.Warningf(health.Syslog, "", "%v", err))
		}
	}
	for _, v := range n.VMs.List() {
		if why := v.Backends().Waiting(); why != "" {
			all = append(all, health.Criticalf(health.DiskWait, "vm "+v.Name(), "the VM %s %s", v.Name(), why))
		}
		if why := v.AwaitedMedium(); why != "" {
			all = append(all, health.Warningf(health.Share, "vm "+v.Name(), "the VM %s %s", v.Name(), why))
		}
		if why := v.AutostartFailure(); why != nil {
			all = append(all, health.Criticalf(health.Autostart, "vm "+v.Name(), "the VM %s %v", v.Name(), why))
		}
		if why := v.NVRAM().Problem(); why != nil {
			all = append(all, health.Warningf(health.NVRAM, "vm "+v.Name(), "the VM %s %v", v.Name(), why))
		}
	}
	for _, v := range n.VMs.PossibleTwins() {
		if node := n.VMs.TakenBy(v.ID()); node != "" {
			all = append(all, takenProblem(v, node))
		} else if v.IsTwin() {
			all = append(all, health.Warningf(health.Twin, "vm "+v.Name(), "the local VM %s is, or may be, a second copy of a protected VM; delete it, or rename it if it only has the same name", v.Name()))
		}
	}
	return all
}

// panicTime is how long a panic is a problem.
const panicTime = 24 * time.Hour

// panicProblems reports the last panic that the node has survived.
func (n *Node) panicProblems() []health.Problem {
	p := n.Log.Panics()
	if p.Count == 0 || time.Since(p.Last) > panicTime {
		return nil
	}
	return []health.Problem{health.Warningf(health.InternalError, "",
		"internal error %d since the node's start: %s; please report it, with the stack from the node's log", p.Count, p.Text)}
}

// takenProblem describes this node's copy of a VM that another node has taken over.
func takenProblem(v *vm.VM, by string) health.Problem {
	outcome := "does not start"
	switch v.Fate() {
	case vm.Superseded:
		outcome = "is being deleted"
	case vm.Duplicate:
		outcome = "does not start; delete one of the two"
	}
	return health.Warningf(health.Twin, "vm "+v.Name(), "the node %s has taken the VM %s over while this node was lost, so this node's copy %s", by, v.Name(), outcome)
}

// withStarvedVMs adds a problem of its pool for each VM whose requests lack space there. The pool itself may show free
// space, as when the thin LUN under it is full.
func (n *Node) withStarvedVMs(all []health.Problem) []health.Problem {
	for _, v := range n.VMs.List() {
		for _, d := range v.Backends().FullDisks() {
			pool, _, isVolume := strings.Cut(d.Volume, "/")
			if !isVolume {
				continue
			}
			suffers := "gets I/O errors for lack of"
			if d.Waits {
				suffers = "waits for"
			}
			p := health.Criticalf(health.PoolFull, "pool "+pool, "the VM %s %s space in the pool %s", v.Name(), suffers, pool)
			p.Cluster = n.VMs.InClusterPool(d.Disk)
			if !slices.Contains(all, p) {
				all = append(all, p)
			}
		}
	}
	return all
}

// watchProblems logs when memory or a pool runs short, and when there is enough again. It notifies
// the node's watchers when its problems change.
func (n *Node) watchProblems() {
	var last []health.Problem
	pools, mergeFails, memoryShort := map[string]health.Kind{}, map[string]bool{}, false
	for wait.Sleep(n.life, checkTime) {
		switch err := n.Memory.Admit(); {
		case memoryShort == (err != nil):
		case memoryShort:
			memoryShort = false
			n.Log.Infof("the node has enough memory again")
		default:
			memoryShort = true
			n.Log.Errorf("%v", err)
		}
		n.Networks.CheckBonds()
		n.logDrops()
		n.followLeases()
		if now := n.Problems(); !slices.Equal(now, last) {
			n.logMemoryProblems(last, now)
			last = now
			n.VMs.Notify()
		}
		for _, p := range n.Pools.List() {
			err := p.MergeError()
			if err != nil && !mergeFails[p.Name] {
				n.Log.Warnf("pool %s: %v", p.Name, err)
			}
			mergeFails[p.Name] = err != nil
			switch now := p.Shortage(); now.Kind {
			case pools[p.Name]:
			case "":
				n.Log.Infof("pool %s: has enough space again", p.Name)
				delete(pools, p.Name)
			default:
				n.Log.Warnf("pool %s: is %s", p.Name, now.Text)
				pools[p.Name] = now.Kind
			}
		}
	}
}

// logMemoryProblems logs the new problems of dynamic memory.
func (n *Node) logMemoryProblems(last, now []health.Problem) {
	for _, p := range now {
		if (p.Kind == health.MemoryShort || p.Kind == health.Swap) && !slices.Contains(last, p) {
			n.Log.Warnf("%s", p.Text)
		}
	}
}

// settingsLimitProblems warns before ringo.yaml or node.state refuses more VMs, longer definitions or more NVRAM.
func (n *Node) settingsLimitProblems() (all []health.Problem) {
	b := n.Config.Bundle()
	if b == nil {
		return nil
	}
	const remedy = "delete VMs, or move some to another node"
	if vms := len(b.VMs); health.NearLimit(vms, bundle.MaxVMs) {
		all = append(all, health.Warningf(health.Limit, "number of VMs", "ringo.yaml has %d of at most %d VMs; %s", vms, bundle.MaxVMs, remedy))
	}
	if size := b.ConfigSize(); health.NearLimit(size, bundle.MaxConfigSize) {
		all = append(all, health.Warningf(health.Limit, "size of ringo.yaml", "ringo.yaml takes %d of at most %d KiB; %s", size>>10, bundle.MaxConfigSize>>10, remedy))
	}
	u := n.Config.Store().Usage()
	if health.NearLimit(u.NVRAM, u.NVRAMLimit) {
		all = append(all, health.Warningf(health.Limit, "NVRAM", "the UEFI variables and TPMs of the local VMs take over 80 %% of their room; %s", remedy))
	}
	if health.NearLimit(u.Record, u.RecordLimit) {
		all = append(all, health.Warningf(health.Limit, "node.state", "the node's settings take over 80 %% of their room in node.state; %s", remedy))
	}
	return all
}

func (n *Node) logDrops() {
	var definitions []*bundle.VM
	for _, v := range n.VMs.List() {
		definitions = append(definitions, v.Definition())
	}
	n.Networks.LogDrops(definitions)
}

// followLeases tells the VMs their addresses on NAT networks. The router learns them on the data path, where it must not
// call a VM.
func (n *Node) followLeases() {
	leased := n.Networks.Leased()
	for _, v := range n.VMs.List() {
		v.SetLeased(leased[v.Name()])
	}
}
