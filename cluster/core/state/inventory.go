package state

import (
	"cmp"
	"fmt"
	"slices"

	"ringo/internal/vmid"
	"ringo/storage/catalog"
)

// Inventory has the VMs without HA of one member, by ID, as that member has last reported them. It needs level 0.5.
//
// The member's own settings decide which VMs it has, so that it can change and start them without quorum. The
// inventory is a copy for the other members, who need it above all while that member is down.
type Inventory map[vmid.ID]*LocalVM

// LocalVM is an entry of an Inventory. It is never modified, only replaced.
type LocalVM struct {
	Name     string        `json:"name"`
	Identity vmid.Identity `json:"identity"`
	Memory   uint64        `json:"memory,omitempty"`
	CPUs     int           `json:"cpus,omitempty"`
	Tags     []string      `json:"tags,omitempty"`
	Template bool          `json:"template,omitempty"`
	// Volumes are the cluster volumes that it uses, as POOL/NAME.
	Volumes []string `json:"volumes,omitempty"`
	// Definition is opaque to this package. NVRAM is there only if another node could run the VM.
	Definition string `json:"definition,omitempty"`
	NVRAM      []byte `json:"nvram,omitempty"`
	// Partial says that the state had no room for Definition and NVRAM.
	Partial bool `json:"partial,omitempty"`
	// Sum is a checksum of all that the member has reported, by which it notices a change.
	Sum uint64 `json:"sum"`

	// Taken is set from the time at which another node takes the VM over.
	Taken Taken `json:"taken,omitzero"`
	// Forgotten says that the member has lost its log since its report, and probably its settings too.
	Forgotten bool `json:"forgotten,omitempty"`
}

// Taken says that another node has taken over a VM of a lost member. The member's own copy must not run.
type Taken struct {
	By string `json:"by"`
	// Restored says that the new copy has the disks of a backup. Otherwise it has the VM's own disks.
	Restored bool `json:"restored,omitempty"`
	// Done says that By has reported the VM. Until then, the attempt may fail and be repeated on any node.
	Done bool `json:"done,omitempty"`
}

// Ref returns the VM's ID and its name.
func (v *LocalVM) Ref() vmid.Ref { return vmid.Ref{ID: v.Identity.ID(), Name: v.Name} }

func (v *LocalVM) bytes() int { return len(v.Definition) + len(v.NVRAM) }

// Report changes the inventory of the member that proposes it.
type Report struct {
	Node string    `json:"node"`
	Boot uint64    `json:"boot"`
	Put  []LocalVM `json:"put,omitempty"`
	Drop []vmid.ID `json:"drop,omitempty"`
	// Reclaim lists taken VMs of which no other copy is left. It fails if there is one.
	Reclaim []vmid.ID `json:"reclaim,omitempty"`
	// Brief stores each VM whose entry would grow as Partial. The leader sets it if the state has no room.
	Brief bool `json:"brief,omitempty"`
}

func (s *State) report(r *Report) error {
	if _, err := s.started(r.Node, r.Boot); err != nil {
		return err
	}
	for _, id := range r.Reclaim {
		if s.Inventories[r.Node][id] == nil || s.HasElsewhere(id, r.Node) {
			return fmt.Errorf("%w: the copies of a VM of node %q", ErrStale, r.Node)
		}
	}
	inventory := s.inventoryOf(r.Node)
	for _, id := range r.Drop {
		delete(inventory, id)
	}
	for _, id := range r.Reclaim {
		if v := inventory[id]; v != nil {
			s.supersede(v, r.Node, false)
			s.editLocalVM(r.Node, id, func(v *LocalVM) { v.Taken = Taken{} })
		}
	}
	for _, v := range r.Put {
		id := v.Identity.ID()
		v.Taken, v.Forgotten = Taken{}, false
		last := cmp.Or(inventory[id], &LocalVM{})
		if last.Taken.By != "" { // it stays as it was taken
			continue
		}
		if r.Brief && v.bytes() > last.bytes() {
			v.Definition, v.NVRAM, v.Partial = "", nil, true
		}
		inventory[id] = &v
		s.completeTakeover(id, r.Node)
	}
	return nil
}

// inventoryOf returns a member's inventory, which it creates if there is none.
func (s *State) inventoryOf(node string) Inventory {
	if s.Inventories == nil {
		s.Inventories = map[string]Inventory{}
	}
	if s.Inventories[node] == nil {
		s.Inventories[node] = Inventory{}
	}
	return s.Inventories[node]
}

// editLocalVM replaces an entry of a member's inventory by a changed copy.
func (s *State) editLocalVM(node string, id vmid.ID, edit func(*LocalVM)) {
	inventory := s.Inventories[node]
	inventory[id] = new(*inventory[id])
	edit(inventory[id])
}

// completeTakeover notes that a node has the VM which it has taken from another.
func (s *State) completeTakeover(id vmid.ID, by string) {
	for node, inventory := range s.Inventories {
		if v := inventory[id]; v != nil && v.Taken.By == by && !v.Taken.Done {
			s.editLocalVM(node, id, func(v *LocalVM) { v.Taken.Done = true })
		}
	}
}

// markForgotten notes that a member has come back without its log.
func (s *State) markForgotten(node string) {
	for id := range s.Inventories[node] {
		s.editLocalVM(node, id, func(v *LocalVM) { v.Forgotten = true })
	}
}

// HasElsewhere reports whether a VM is an HA VM, or a VM of another member than node.
func (s *State) HasElsewhere(id vmid.ID, node string) bool {
	if s.Named(id.Selector()) != nil {
		return true
	}
	for other, inventory := range s.Inventories {
		if v := inventory[id]; other != node && v != nil && !v.Taken.Done {
			return true
		}
	}
	return false
}

// isLocal reports whether an entry still stands for its VM. It does not if another node has taken the VM over, or if
// that has become an HA VM since the member's last report.
func (s *State) isLocal(v *LocalVM) bool {
	return !v.Taken.Done && s.Named(v.Identity.ID().Selector()) == nil
}

// LocalVMs returns the VMs without HA of a member, sorted by name.
func (s *State) LocalVMs(node string) (all []*LocalVM) {
	for _, v := range s.Inventories[node] {
		if s.isLocal(v) {
			all = append(all, v)
		}
	}
	slices.SortFunc(all, func(a, b *LocalVM) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// FindLocal returns the VMs without HA of a member that have a name or a selector.
func (s *State) FindLocal(node, name string) (all []*LocalVM) {
	if id, ok := vmid.Selected(name); ok {
		if v := s.Inventories[node][id]; v != nil && s.isLocal(v) {
			all = append(all, v)
		}
		return all
	}
	for _, v := range s.Inventories[node] {
		if v.Name == name && s.isLocal(v) {
			all = append(all, v)
		}
	}
	return all
}

// Namesake is a name that a VM of one member shares with another VM.
type Namesake struct {
	Name string
	Node string // has the other VM; empty if that is an HA VM
}

// Namesakes returns the names that VMs without HA of a member share with other VMs, sorted. Twins do not count. Nor do
// VMs with the very same definition, which one bundle gives to each node on purpose.
func (s *State) Namesakes(node string) (all []Namesake) {
	own := map[string]*LocalVM{}
	for _, v := range s.LocalVMs(node) {
		own[v.Name] = v
		if x := s.Named(v.Name); x != nil && !vmid.MayBeTwins(v.Name, v.Identity, x.Name, x.Identity) {
			all = append(all, Namesake{Name: v.Name})
		}
	}
	for other, inventory := range s.Inventories {
		for id, x := range inventory {
			if v := own[x.Name]; v != nil && v.Identity.ID() != id && v.Definition != x.Definition && s.isLocal(x) {
				all = append(all, Namesake{Name: x.Name, Node: other})
			}
		}
	}
	slices.SortFunc(all, func(a, b Namesake) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Node, b.Node)) })
	return slices.CompactFunc(all, func(a, b Namesake) bool { return a.Name == b.Name })
}

// TakeOver lets a node take over a VM without HA from a member that is lost. It needs level 0.5.
//
// It waits for no lease, since such a VM runs without one. Instead it fences the member from the VM's cluster volumes,
// which that member can then not acquire for the VM again.
type TakeOver struct {
	ID   vmid.ID `json:"id"`
	From string  `json:"from"`
	// Sum is that of the entry on which the proposer has decided.
	Sum uint64 `json:"sum"`
	// After is the node whose unfinished attempt this one replaces, if there is one.
	After    string `json:"after,omitempty"`
	By       string `json:"by"`
	Restored bool   `json:"restored,omitempty"`
}

func (s *State) takeOver(t *TakeOver) error {
	v := s.Inventories[t.From][t.ID]
	switch {
	case v == nil || s.Members[t.By] == nil:
		return fmt.Errorf("%w: that VM of node %q", ErrNotFound, t.From)
	case v.Sum != t.Sum || v.Taken.Done || v.Taken.By != t.After:
		return fmt.Errorf("%w: VM %q of node %q", ErrStale, v.Name, t.From)
	case s.HasElsewhere(t.ID, t.From):
		return fmt.Errorf("%w: VM %q has left node %q", ErrExists, v.Name, t.From)
	}
	s.editLocalVM(t.From, t.ID, func(v *LocalVM) { v.Taken = Taken{By: t.By, Restored: t.Restored} })
	s.Storage.Seize(t.From, string(t.ID), v.Volumes)
	s.supersede(v, t.By, t.Restored)
	return nil
}

// supersede ends the unfinished takeover of an entry, if it has one, because the VM goes to the node by. It marks the
// copy that the node of that attempt may have stored, or may be about to store. That node drops the mark if it has no copy.
func (s *State) supersede(v *LocalVM, by string, restored bool) {
	id, loser := v.Identity.ID(), v.Taken.By
	if v.Taken.Done || loser == by || s.Members[loser] == nil {
		return
	}
	mark := *v
	mark.NVRAM, mark.Forgotten = nil, false
	mark.Taken = Taken{By: by, Restored: v.Taken.Restored || restored, Done: true}
	s.inventoryOf(loser)[id] = &mark
	s.Storage.Seize(loser, string(id), nil)
}

// checkNotTaken refuses a volume to a VM that another node has taken over. The member's own check may have seen an
// older state.
func (s *State) checkNotTaken(node string, h catalog.Holder) error {
	if v := s.Inventories[node][vmid.ID(h.Name)]; h.Kind == catalog.LocalVM && v != nil && v.Taken.By != "" {
		return fmt.Errorf("%w: node %q has taken VM %q over", ErrInUse, v.Taken.By, v.Name)
	}
	return nil
}
