package node

import (
	"fmt"
	"slices"
	"time"
)

// Problem is something that an administrator should look at.
type Problem struct {
	Kind ProblemKind
	Text string // one sentence
}

// ProblemKind is the label of a problem in metrics.
type ProblemKind string

// The kinds of problems of memory and storage, and of the node's part in its cluster.
const (
	PoolAlmostFull  ProblemKind = "pool-almost-full"
	PoolFull        ProblemKind = "pool-full"
	DiskWait        ProblemKind = "disk-wait"
	PathLost        ProblemKind = "path-lost"
	ReservationLost ProblemKind = "reservation-lost"
	QuorumDisk      ProblemKind = "quorum-disk"
	Membership      ProblemKind = "membership"
	HostMemory      ProblemKind = "host-memory"
)

// ProblemKinds lists all of them.
func ProblemKinds() []ProblemKind {
	return []ProblemKind{PoolAlmostFull, PoolFull, DiskWait, PathLost, ReservationLost, QuorumDisk, Membership, HostMemory}
}

const (
	// almostFull is the percentage of a pool above which its use is a problem.
	almostFull = 85
	// storageCheckTime is between two looks for problems.
	storageCheckTime = 5 * time.Second
	// heldTime is how long after its last held request a VM counts as waiting. The device
	// tries such a request again much sooner.
	heldTime = 5 * time.Second
)

// MemoryProblems says whether the node refuses new work for lack of host memory.
func (n *Node) MemoryProblems() []Problem {
	if n.Memory().Shortage() == nil {
		return nil
	}
	return []Problem{{HostMemory, "Ringo's own memory is near its limit, so the node takes no new work; stop a VM or migrate one away"}}
}

// watchMemory logs when the node begins to refuse new work, and when that ends.
func (n *Node) watchMemory(wasShort bool) (short bool) {
	err := n.memory.Admit()
	switch short = err != nil; {
	case short == wasShort:
		return short
	case short:
		n.log.Errorf("%v", err)
	default:
		n.log.Infof("the node has enough memory again")
	}
	n.changed.notify()
	return short
}

// StorageProblems lists what is wrong with pools, LUNs and the disks of VMs now.
func (n *Node) StorageProblems() (all []Problem) {
	for _, p := range n.Pools() {
		if problem := p.Shortage(); problem.Kind != "" {
			all = append(all, Problem{problem.Kind, "the pool " + p.Name + " is " + problem.Text})
		}
	}
	for _, lun := range n.LUNs() {
		for _, p := range lun.Paths {
			if p.State == "down" {
				all = append(all, Problem{PathLost, fmt.Sprintf("the path to LUN %s by %s is down, and %d of %d are usable: %s", lun.Name, p.Portal, lun.Usable, len(lun.Paths), p.Why)})
			}
		}
		if lun.Lost != nil {
			all = append(all, Problem{ReservationLost, fmt.Sprintf("the VM %s has lost its reservation on LUN %s: %v", lun.VM, lun.Name, lun.Lost)})
		}
	}
	for _, v := range n.VMs() {
		if why := v.Waiting(); why != "" {
			all = append(all, Problem{DiskWait, "the VM " + v.Name() + " " + why})
		}
	}
	return all
}

// Shortage says whether the pool is full or almost so; the zero Problem if it is not.
func (p *Pool) Shortage() Problem {
	open, err := p.Use()
	if err != nil {
		return Problem{}
	}
	switch size, free := open.Space(); {
	case free == 0:
		return Problem{PoolFull, "full: writes to new parts of its volumes fail or wait; delete volumes or snapshots"}
	case (size-free)*100 > size*almostFull:
		return Problem{PoolAlmostFull, fmt.Sprintf("more than %d %% full", almostFull)}
	}
	return Problem{}
}

// watchProblems logs when memory or a pool runs short, and when there is enough again. It tells
// those who watch the node when its problems change.
func (n *Node) watchProblems() {
	short := false
	last := map[string]ProblemKind{}
	var told []Problem
	for n.sleep(storageCheckTime) {
		short = n.watchMemory(short)
		if now := n.StorageProblems(); !slices.Equal(now, told) {
			told = now
			n.changed.notify()
		}
		for _, p := range n.Pools() {
			switch now := p.Shortage(); now.Kind {
			case last[p.Name]:
				continue
			case "":
				n.log.Infof("pool %s: has enough space again", p.Name)
				delete(last, p.Name)
			default:
				n.log.Warnf("pool %s: is %s", p.Name, now.Text)
				last[p.Name] = now.Kind
			}
		}
	}
}

// heldRequest is the last request of a VM that failed and was kept, by on-error: hold.
type heldRequest struct {
	at   time.Time
	text string
}

// held notes that a request to a disk is kept.
func (v *VM) held(disk string, why error) {
	now := &heldRequest{time.Now(), fmt.Sprintf("waits for its disk %s: %v", disk, why)}
	if last := v.lastHeld.Swap(now); last == nil || now.at.Sub(last.at) > heldTime {
		v.logf(LevelWarn, "VM %s: %s", v.Name(), now.text)
	}
}

// Waiting says which disk a VM that is on waits for, and why; empty if there is none.
func (v *VM) Waiting() string {
	if !on(v.machine().State()) {
		return ""
	}
	if h := v.lastHeld.Load(); h != nil && time.Since(h.at) <= heldTime {
		return h.text
	}
	if lun := v.node.units.pathless(userOf(v.Name())); lun != "" {
		return "waits for its disk " + lun + ": there is no path to the LUN"
	}
	return ""
}
