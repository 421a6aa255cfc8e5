package state

import (
	"fmt"
	"slices"
)

// MaxSecondaries is how many secondaries a VM may have. It needs two, since a new one must be protected before the old
// one is dropped.
const MaxSecondaries = 2

// Secondary is a standby copy of a fault-tolerant VM. While it is listed, the primary releases no output
// that it has not acknowledged. It leaves the list once: it is either dropped or promoted.
type Secondary struct {
	ID   uint64 `json:"id"` // never used before in this cluster
	Node string `json:"node"`
	// Protected says that it has a whole checkpoint, and may be promoted. Until then memory is being copied.
	Protected bool `json:"protected,omitempty"`
	// Successor asks the primary for a switchover to it.
	Successor bool `json:"successor,omitempty"`
	// Unfit is why its node could not run the VM now, as far as only that node knows. It needs level 0.5.
	Unfit string `json:"unfit,omitempty"`
}

// Dropped is a secondary that has failed.
type Dropped struct {
	Secondary
	Why string `json:"why"`
}

// SecondaryOp is the operation of a SecondaryChange.
type SecondaryOp string

// The operations on secondaries. The first two name a Node, the others an ID.
const (
	AddSecondary      SecondaryOp = "add"
	RequestSwitchover SecondaryOp = "request" // adds a secondary if the node has none
	CancelSwitchover  SecondaryOp = "cancel"
	MarkProtected     SecondaryOp = "protected"
	DropSecondary     SecondaryOp = "drop"
	SetUnfit          SecondaryOp = "unfit" // to Why; it needs level 0.5
	// Promote is a takeover. The VM's disks are fenced as in a failover, and no lease is waited for.
	Promote SecondaryOp = "promote"
	// CommitSwitchover promotes a secondary at the request of a primary that has frozen the VM and its volumes. So
	// nothing has to be fenced.
	CommitSwitchover SecondaryOp = "switchover"
)

// SecondaryChange changes the secondaries of a VM that is still in Epoch. It needs level 0.4.
type SecondaryChange struct {
	Op    SecondaryOp `json:"op"`
	VM    string      `json:"vm"`
	Epoch uint64      `json:"epoch"`
	Node  string      `json:"node,omitempty"`
	ID    uint64      `json:"id,omitempty"`
	// Why is the failure for which a secondary is dropped; empty if it is merely not needed.
	Why string `json:"why,omitempty"`
	// Keep is a secondary that stays through a switchover, since it has the last checkpoint too.
	Keep uint64 `json:"keep,omitempty"`
}

// Secondary returns the secondary with an ID, or the zero value. v may be nil.
func (v *VM) Secondary(id uint64) Secondary {
	return v.findSecondary(func(x Secondary) bool { return x.ID == id })
}

// SecondaryOn returns the secondary on a node, or the zero value. v may be nil.
func (v *VM) SecondaryOn(node string) Secondary {
	return v.findSecondary(func(x Secondary) bool { return x.Node == node })
}

// Successor returns the secondary to which a switchover is requested, or the zero value.
func (v *VM) Successor() Secondary {
	return v.findSecondary(func(x Secondary) bool { return x.Successor })
}

// Protected reports whether a secondary could take over.
func (v *VM) Protected() bool {
	return v.findSecondary(func(x Secondary) bool { return x.Protected }).Protected
}

func (v *VM) findSecondary(is func(Secondary) bool) Secondary {
	if v != nil {
		if i := slices.IndexFunc(v.Secondaries, is); i >= 0 {
			return v.Secondaries[i]
		}
	}
	return Secondary{}
}

// putSecondary replaces the secondary with the ID of x.
func (v *VM) putSecondary(x Secondary) {
	v.Secondaries = slices.Clone(v.Secondaries)
	v.Secondaries[slices.Index(v.Secondaries, v.Secondary(x.ID))] = x
}

// dropSecondaries removes the secondaries that which selects. why is their failure, or "" if they are merely not
// needed.
func (v *VM) dropSecondaries(why string, which func(Secondary) bool) {
	var kept []Secondary
	for _, x := range v.Secondaries {
		if !which(x) {
			kept = append(kept, x)
		} else if why != "" {
			v.Dropped = Dropped{x, why}
		}
	}
	v.Secondaries = kept
}

func (s *State) dropSecondariesOn(node, why string) {
	for _, v := range s.VMs {
		v.dropSecondaries(why, func(x Secondary) bool { return x.Node == node })
	}
}

func (s *State) changeSecondary(c *SecondaryChange) error {
	v := s.VMs[c.VM]
	switch {
	case v == nil:
		return fmt.Errorf("%w: VM %q", ErrNotFound, c.VM)
	case v.Epoch != c.Epoch:
		return fmt.Errorf("%w: VM %q belongs to %q in epoch %d", ErrStale, v.Name, v.Owner, v.Epoch)
	case c.Op == AddSecondary:
		return s.addSecondary(v, c.Node)
	case c.Op == RequestSwitchover:
		return s.requestSwitchover(v, c.Node)
	}
	x := v.Secondary(c.ID)
	if x.ID == 0 {
		return fmt.Errorf("%w: secondary %d of VM %q was dropped", ErrStale, c.ID, v.Name)
	}
	switch c.Op {
	case CancelSwitchover:
		x.Successor = false
		v.putSecondary(x)
	case MarkProtected:
		x.Protected, v.Dropped = true, Dropped{}
		v.putSecondary(x)
	case SetUnfit:
		x.Unfit = c.Why
		v.putSecondary(x)
	case DropSecondary:
		v.dropSecondaries(c.Why, func(o Secondary) bool { return o == x })
	case Promote, CommitSwitchover:
		if !x.Protected {
			return fmt.Errorf("%w: the secondary of VM %q on %s has no checkpoint yet", ErrStale, v.Name, x.Node)
		}
		planned, kept := c.Op == CommitSwitchover, v.Secondary(c.Keep)
		s.failOver(v, x.Node)
		if planned && kept.Protected && kept != x {
			v.Secondaries = []Secondary{kept}
		}
		s.Storage.MoveVMs(map[string]string{v.Key(): x.Node}, planned)
	default:
		return ErrInvalid
	}
	return nil
}

// failOver gives a VM a new owner. If that node has a protected secondary of the VM, it is promoted.
func (s *State) failOver(v *VM, to string) {
	x := v.SecondaryOn(to)
	s.setOwner(v, to)
	if x.Protected {
		v.Promoted = x.ID
	}
}

// CheckSecondary returns why a node cannot get a secondary of a VM, apart from its capacity.
func (s *State) CheckSecondary(v *VM, node string) error {
	switch m := s.Members[node]; {
	case m == nil || m.Witness:
		return fmt.Errorf("%w: node %q", ErrNotFound, node)
	case !v.FaultTolerant || !v.On || v.Owner == "":
		return fmt.Errorf("%w: VM %q is not a running fault-tolerant VM", ErrStale, v.Name)
	case s.Suspension.Active():
		return fmt.Errorf("%w: HA is suspended", ErrStale)
	case v.Owner == node || v.SecondaryOn(node).ID != 0:
		return fmt.Errorf("%w: node %q has VM %q already", ErrStale, node, v.Name)
	case len(v.Secondaries) >= MaxSecondaries:
		return fmt.Errorf("%w: the secondary of VM %q is being replaced; try again", ErrInUse, v.Name)
	}
	return v.CheckNode(node)
}

func (s *State) addSecondary(v *VM, node string) error {
	if err := s.CheckSecondary(v, node); err != nil {
		return err
	}
	s.LastEpoch++
	v.Secondaries = append(slices.Clip(v.Secondaries), Secondary{ID: s.LastEpoch, Node: node})
	return nil
}

func (s *State) requestSwitchover(v *VM, node string) error {
	if x := v.Successor(); x.ID != 0 && x.Node != node {
		return fmt.Errorf("%w: VM %q is switching over to %s", ErrInUse, v.Name, x.Node)
	}
	if v.SecondaryOn(node).ID == 0 {
		if err := s.addSecondary(v, node); err != nil {
			return err
		}
	}
	x := v.SecondaryOn(node)
	x.Successor = true
	v.putSecondary(x)
	return nil
}
