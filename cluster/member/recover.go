package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/cluster/agent"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/core/state"
	"ringo/internal/vmid"
	"ringo/node/log"
	"ringo/node/store"
	"ringo/node/vm"
)

// An administrator can take a VM without HA from a lost member: with its own disks (Recover), or with those of a backup.
//
//  1. One entry marks the VM as taken in the lost member's inventory, and fences that member from its cluster volumes.
//  2. The new node preempts the reservations of the VM's LUNs, and stores the VM.
//  3. The new node reports the VM, which completes the takeover.
//
// From step 1 on, the member's own copy is a twin. After a failure before step 3, any node can try again. If none does,
// the member reclaims the VM when it returns.

// reclaimTime is how long no other copy of a taken VM must exist before its member uses its own again. It outlasts a
// takeover, and the moment in which neither node of a migration lists the VM.
const reclaimTime = time.Minute

// ErrNotLost says that a member still sends heartbeats.
var ErrNotLost = errcode.Conflict.New("that node is not lost", "wait until it answers again, or turn it off")

// TakeOver takes a VM without HA from a lost member, and calls define, which stores the VM on this node. restored says
// that it gets the disks of a backup.
func (m *Member) TakeOver(ctx context.Context, from string, v *state.LocalVM, restored bool, define func() error) error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	if err := m.CheckLost(from); err != nil {
		return err
	}
	s.reporter.mu.Lock()
	defer s.reporter.mu.Unlock()
	change := &state.TakeOver{ID: v.Identity.ID(), From: from, Sum: v.Sum, After: v.Taken.By, By: m.Self(), Restored: restored}
	short, cancel := context.WithTimeout(ctx, amendTimeout)
	defer cancel()
	if err := s.agent.Propose(short, state.Change{TakeOver: change}); err != nil {
		return fmt.Errorf("VM %s: %w", v.Name, err)
	}
	if err := define(); err != nil {
		return err
	}
	m.c.Node.Log.Warnf("VM %s: this node has taken it over from the lost node %s", v.Name, from)
	_ = s.reviewInventory(ctx) // keepInventory tries again
	return nil
}

// CheckLost fails if this node has no quorum, or still gets the heartbeats of a member.
func (m *Member) CheckLost(node string) error {
	if err := m.CatchUp(context.Background()); err != nil {
		return err
	}
	for _, l := range m.Links() {
		if l.Peer == node && l.State != heartbeat.Lost {
			return fmt.Errorf("%w: %s still sends heartbeats", ErrNotLost, node)
		}
	}
	return nil
}

// CheckRecover returns why this node cannot take over a VM with its own disks. With force it accepts a VM that nothing
// fences.
func (m *Member) CheckRecover(v *state.LocalVM, force bool) (*bundle.VM, error) {
	n := m.c.Node
	if v.Partial {
		return nil, errcode.Conflict.New("the cluster had no room for the definition of the VM "+v.Name, "create a VM with its volumes, or restore it")
	}
	d, invalid := n.VMs.Validate(v.Name, []byte(v.Definition))
	if invalid != nil { // it may name a pool of the lost node, which is the better reason to give
		d = n.Config.Bundle().SkimVM([]byte(v.Definition))
	}
	if d != nil {
		if err := n.VMs.CheckPortable(d); err != nil {
			return nil, errcode.Conflict.New(fmt.Sprintf("the VM %s cannot run on another node: %v", v.Name, err), "restore a backup of it under its name")
		}
	}
	if invalid != nil {
		return nil, invalid
	}
	written := slices.DeleteFunc(slices.Clone(d.Disks), func(k bundle.Disk) bool { return k.ReadOnly || !n.VMs.IsShared(k) })
	if !force && (len(written) == 0 || slices.ContainsFunc(written, func(k bundle.Disk) bool { return k.MultiWriter })) {
		return nil, errUnfenced(v.Name, "it writes to no disk from which its node can be locked out")
	}
	return d, nil
}

func errUnfenced(name, why string) error {
	return errcode.Conflict.Suggest("the VM "+name+" may still run on its node: "+why, remedy.RecoverUnfenced)
}

// Recover takes a VM with its own disks from a lost member. The VM is off afterwards.
func (m *Member) Recover(ctx context.Context, from string, v *state.LocalVM, force bool) error {
	d, err := m.CheckRecover(v, force)
	if err != nil {
		return err
	}
	err = m.TakeOver(ctx, from, v, false, func() error {
		for _, k := range d.Disks {
			if k.SAN == "" || k.ReadOnly || k.MultiWriter {
				continue
			}
			fenced, err := m.c.Node.SAN.Seize(ctx, k.SAN)
			if err != nil {
				return fmt.Errorf("VM %s: LUN %s: %w", v.Name, k.SAN, err)
			}
			if !fenced && !force {
				return errUnfenced(v.Name, "its LUN "+k.SAN+" has no reservations")
			}
		}
		return m.receive(v)
	})
	if id := v.Identity.ID(); err == nil && (m.c.Node.VMs.TakenBy(id) != "" || m.c.Node.Config.Store().IdentityByID(id) == "") {
		return errcode.Stale.New("another node has recovered the VM "+v.Name+" at the same time", "look at it again")
	}
	return err
}

// receive stores the VM of an inventory's entry on this node.
func (m *Member) receive(v *state.LocalVM) error {
	n := m.c.Node
	content, err := n.Pools.OpenNVRAM(v.NVRAM)
	if err != nil {
		return fmt.Errorf("VM %s: its UEFI variables and TPM: %w", v.Name, err)
	}
	if err := n.Editor.Receive(v.Name, []byte(v.Definition), v.Identity); err != nil {
		return err
	}
	own, err := n.VMs.Find(v.Name)
	if err == nil && len(content) > 0 {
		err = own.NVRAM().Set(content)
	}
	if err != nil {
		return errors.Join(err, n.Editor.Delete(v.Name, store.Any))
	}
	return nil
}

// TakenBy implements vm.Cluster.
func (s *session) TakenBy(id vmid.ID) string {
	node, _ := agent.Read(s.agent, func(view agent.View) (node string) {
		if v := view.Inventories[s.m.Self()][id]; v != nil {
			node = v.Taken.By
		}
		return node
	})
	return node
}

// GuardArrival implements vm.Cluster. A source that is cut off can lose its VM to a third node, and still complete the
// migration afterwards. Only a node with a lease knows whether that has happened. A migration that has begun without a
// lease goes on all the same, since local VMs need no quorum.
func (s *session) GuardArrival(id vmid.ID, from string) func() error {
	began, _ := agent.Read(s.agent, func(view agent.View) bool { return view.Leased })
	return func() error {
		refusal, _ := agent.Read(s.agent, func(view agent.View) error {
			switch v := view.Inventories[from][id]; {
			case v == nil:
			case v.Taken.By != "":
				return errcode.Conflict.New("the node "+v.Taken.By+" has taken the VM "+v.Name+" over meanwhile", "")
			case began && !view.Leased:
				return errcode.Unavailable.New("the destination has lost its quorum, so another node may have taken the VM "+v.Name+" over", "try again")
			}
			return nil
		})
		return refusal
	}
}

// HasLostCopy implements vm.Cluster.
func (s *session) HasLostCopy(id vmid.ID) bool {
	has, _ := agent.Read(s.agent, func(view agent.View) bool {
		for node, inventory := range view.Inventories {
			if v := inventory[id]; v != nil && v.Taken.By != "" && !v.Taken.Restored && node != s.m.Self() {
				return true
			}
		}
		return false
	})
	return has
}

// settleTaken deletes this node's copy of each VM that another node has recovered. It returns the taken VMs that are
// this node's again. The caller holds the reporter's lock.
func (s *session) settleTaken(known ownInventory) (reclaimed []vmid.ID) {
	alone := map[vmid.ID]time.Time{}
	for _, id := range slices.Sorted(maps.Keys(known.elsewhere)) {
		entry := known.vms[id]
		v, absent := s.m.c.Node.VMs.Find(id.Selector())
		switch {
		case absent != nil && !s.wouldReturn(entry), absent == nil && v.IsHA():
		case absent == nil && s.isSuperseded(v, entry):
			s.deleteRecovered(v, entry.Taken.By)
		case !known.elsewhere[id]:
			alone[id] = cmp.Or(s.reporter.alone[id], time.Now())
			if time.Since(alone[id]) >= reclaimTime {
				s.m.c.Node.Log.Infof("VM %s: is this node's again, since the cluster has no other copy of it", entry.Name)
				reclaimed = append(reclaimed, id)
			}
		}
	}
	s.reporter.alone = alone
	return reclaimed
}

// wouldReturn reports whether the bundle defines a taken VM again at the node's next start. Its entry then has to stay,
// since nothing else marks that copy as a twin.
func (s *session) wouldReturn(v *state.LocalVM) bool {
	return v.Taken.By != "" && s.m.c.Node.Config.WouldReturn(v.Name) != ""
}

// isAsReported reports whether a VM still has the definition with which another node has recovered it.
func (s *session) isAsReported(v *vm.VM, entry *state.LocalVM) bool {
	text, _, err := s.m.c.Node.VMs.Text(v.Name())
	return err == nil && string(text) == entry.Definition
}

// deleteRecovered deletes this node's copy of a VM whose disks and definition another node has.
func (s *session) deleteRecovered(v *vm.VM, by string) {
	n := s.m.c.Node
	if err := n.Editor.Abandon(v); err != nil {
		v.Log().Logf(log.LevelDebug, "VM %s: this node's copy is deleted later: %v", v.Name(), err)
		return
	}
	n.Log.Warnf("VM %s: the node %s has recovered it while this node was lost, so this node's copy is deleted", v.Name(), by)
}

// takeBackForgotten stores the VMs again that this node had before it was installed anew, as far as their disks are
// shared. They stay off. The caller holds the reporter's lock.
func (s *session) takeBackForgotten(known ownInventory) {
	n := s.m.c.Node
	for _, id := range known.forgotten {
		v := known.vms[id]
		if v.Taken.By != "" || n.Config.Store().IdentityByID(id) != "" {
			continue
		}
		_, err := s.m.CheckRecover(v, true)
		if err == nil {
			err = s.m.receive(v)
		}
		switch {
		case err == nil:
			n.Log.Infof("VM %s: this node had it before it lost its settings, and has got it back from the cluster", v.Name)
		case !s.mayTakeBack(v):
			n.Log.Errorf("VM %s: this node had it before it lost its settings, and cannot have it again: %v", v.Name, err)
		}
	}
}

// takeBackTime is how long a node tries to take a forgotten VM back. It first needs the cluster's networks and pools.
const takeBackTime = 2 * time.Minute

// mayTakeBack reports whether the entry of a VM that the node lacks has to stay for takeBackForgotten.
func (s *session) mayTakeBack(v *state.LocalVM) bool {
	return v.Forgotten && v.Taken.By == "" && time.Since(s.reporter.since) < takeBackTime
}
