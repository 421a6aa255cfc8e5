package catalog

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Volume is a volume of a cluster pool, with its snapshots.
type Volume struct {
	ID   ID     `json:"id"`
	Pool string `json:"pool"`
	Description
	Used      uint64     `json:"used,omitempty"` // bytes, when its owner last said so
	Snapshots []Snapshot `json:"snapshots,omitempty"`
	Embedded  []Embedded `json:"embedded,omitempty"`

	// Unreported says that no owner has told the Content of an adopted volume yet. It needs level 0.5.
	Unreported bool `json:"unreported,omitempty"`

	Incomplete bool  `json:"incomplete,omitempty"` // it is being made, and is deleted if that fails
	Trashed    int64 `json:"trashed,omitempty"`    // when it was moved to the trash, in Unix time
	Deleting   bool  `json:"deleting,omitempty"`   // it is gone when its legs are freed

	Length uint32 `json:"length"` // slabs of each current leg
	// Labelled is how many of them are known to have their labels.
	Labelled uint32 `json:"labelled,omitempty"`
	Legs     []Leg  `json:"legs"`
	LastLeg  uint32 `json:"lastLeg"`
	// Unequal says that an owner has stopped with writes in flight, so the current legs may differ in
	// the marked regions, from each other and from their checksums.
	Unequal bool `json:"unequal,omitempty"`
	// Unreadable are the sectors that a resync had to leave out.
	Unreadable []BadRange `json:"unreadable,omitempty"`
	Scrub      Scrub      `json:"scrub,omitzero"`
	// Damaged says that the last scrub, or a read since then, has found a block without a sound copy.
	Damaged bool `json:"damaged,omitempty"`
	// Stamped is what the last owner has left in the headers of the legs; zero if that is not known.
	// Earlier versions drop it, so Apply never depends on it.
	Stamped Stamp `json:"stamped,omitzero"`

	Owner  string `json:"owner,omitempty"` // the only node that may write
	Holder Holder `json:"holder,omitzero"`
	Epoch  uint64 `json:"epoch"` // of the last change of the owner
	// Starts counts how often a VM has acquired it.
	Starts uint64 `json:"starts,omitempty"`
	// Handed says that the last owner had no write in flight at that change.
	Handed bool   `json:"handed,omitempty"`
	Serial uint64 `json:"serial,omitempty"` // of the owner's last Update
	// Readers are the nodes that have it open for reading, with their tokens. It has no writer then.
	Readers map[string]uint64 `json:"readers,omitempty"`
}

// Description is what the header of each leg repeats.
type Description struct {
	Name   string `json:"name"`
	Key    string `json:"key,omitempty"` // an encrypted volume's key, sealed with the pool's key, in base64
	Size   uint64 `json:"size"`
	Copies int    `json:"copies"`
	Extent uint64 `json:"extent"`           // the unit in which it takes space within its slabs
	Base   ID     `json:"base,omitempty"`   // the template of a linked clone
	Sealed bool   `json:"sealed,omitempty"` // it is not written, and can have linked clones

	Checksums Checksums `json:"checksums,omitzero"`
}

// BadRange is sectors of a volume's private pool that only one leg may hold, since it could not be read
// there.
type BadRange struct {
	Offset uint64 `json:"o"`
	Length uint64 `json:"n"`
	Leg    uint32 `json:"l"`
}

// Stamp has checksums of the parts of a leg's header that change while a volume has no owner.
type Stamp struct {
	Volume uint64 `json:"volume"`       // its name, copies, seal and trash state
	VM     uint64 `json:"vm,omitempty"` // the definition of its HA VM
}

// Snapshot describes one of a volume.
type Snapshot struct {
	Name string `json:"name"`
	Size uint64 `json:"size"`
	Used uint64 `json:"used,omitempty"`
}

// Holder says for what the owner has a volume.
type Holder struct {
	Kind HolderKind `json:"kind"`
	// Name is the key of the VM, which no rename changes.
	Name string `json:"name,omitempty"`
	// Label is the name to show for the VM, if that is not Name. It only informs.
	Label string `json:"label,omitempty"`
}

// VMHolder returns the holder for a VM with a key and a name.
func VMHolder(kind HolderKind, key, name string) Holder {
	if name == key {
		return Holder{Kind: kind, Name: key}
	}
	return Holder{Kind: kind, Name: key, Label: name}
}

// Is reports whether two holders are the same, whatever their labels are.
func (h Holder) Is(other Holder) bool { return h.Kind == other.Kind && h.Name == other.Name }

// VM returns the name of the holder's VM, or "".
func (h Holder) VM() string { return cmp.Or(h.Label, h.Name) }

// HolderKind decides what happens to a volume when its owner is lost.
type HolderKind string

// The kinds.
const (
	HAVM    HolderKind = "ha"    // the volume goes wherever the VM does
	LocalVM HolderKind = "local" // it stays until the node restarts or is removed
	Task    HolderKind = "task"  // it is free when the node's lease has expired
	// Repair is a resync, or another task that changes no content. Any other holder may take the
	// volume from it, and readers are not in its way.
	Repair HolderKind = "repair"
)

// FullName is POOL/NAME.
func (v *Volume) FullName() string { return v.Pool + "/" + v.Name }

// Listed reports whether a volume has its name: it is neither in the trash nor deleted.
func (v *Volume) Listed() bool { return v.Trashed == 0 && !v.Deleting }

// OwnedBy reports whether a node has the volume in an epoch. The volume may be nil.
func (v *Volume) OwnedBy(node string, epoch uint64) bool {
	return v != nil && v.Owner == node && v.Epoch == epoch
}

// User says who keeps others from writing to a volume; empty if nobody does.
func (v *Volume) User() string {
	switch {
	case v.Owner == LocalNode || v.Readers[LocalNode] != 0:
		return v.localUser()
	case v.Holder.Kind == HAVM || v.Holder.Kind == LocalVM:
		return fmt.Sprintf("VM %s on node %s", v.Holder.VM(), v.Owner)
	case v.Holder.Kind == Task:
		return "a task of node " + v.Owner
	case len(v.Readers) > 0:
		return readersOn + strings.Join(slices.Sorted(maps.Keys(v.Readers)), ", ")
	}
	return ""
}

const readersOn = "readers on "

// NamesReaders reports whether an error's text says that a volume is only being read, as for a backup. That ends by itself.
// The cluster's log has only the text of a node's refusal.
func NamesReaders(text string) bool { return strings.Contains(text, "in use by "+readersOn) }

func (v *Volume) clone() *Volume {
	next := *v
	next.Legs = slices.Clone(v.Legs)
	return &next
}

// condemn begins the deletion of a volume.
func (v *Volume) condemn() {
	v.Deleting, v.Unequal = true, false
	for i := range v.Legs {
		v.Legs[i].State = Removed
	}
}

// Create makes an incomplete volume with one slab in each leg, which the proposer holds as a Task.
type Create struct {
	ID   ID     `json:"id"`
	Pool string `json:"pool"`
	Description
	Avoid []string `json:"avoid,omitempty"` // domains that the proposer does not reach
}

func (s *State) create(from string, c *Create) error {
	p := s.Pools[c.Pool]
	switch base := s.Volumes[c.Base]; {
	case p == nil:
		return fmt.Errorf("pool %s: %w", c.Pool, ErrNotFound)
	case p.Adopting:
		return fmt.Errorf("pool %s: %w: its adoption is not complete", p.Name, ErrInUse)
	case c.ID == 0 || s.Volumes[c.ID] != nil || s.IsTaken(c.Pool, c.Name):
		return fmt.Errorf("volume %s/%s: %w", c.Pool, c.Name, ErrExists)
	case (c.Key == "") != (p.Encryption == nil):
		return fmt.Errorf("%w: a volume has a key if and only if its pool is encrypted", ErrInvalid)
	case c.Base != 0 && (base == nil || !base.Listed() || !base.Sealed || base.Base != 0):
		return fmt.Errorf("%w: the base of a linked clone must be a template that is no linked clone itself", ErrInvalid)
	}
	if err := s.checkCopies(c.Pool, c.Copies); err != nil {
		return err
	}
	v := &Volume{ID: c.ID, Pool: c.Pool, Description: c.Description, Incomplete: true, Length: 1, Owner: from, Holder: Holder{Kind: Task}, Epoch: s.Clock}
	if c.Checksums.Salt != 0 || p.Integrity.NoChecksums { // otherwise it is made at level 0.3, and needs a scrub later
		v.Scrub = Scrub{Round: p.Integrity.Round, Done: true}
	}
	for range c.Copies {
		if !s.addLeg(v, Current, from, c.Avoid) {
			break // the owner of the day adds the others when there is room
		}
	}
	if len(v.Legs) == 0 {
		return fmt.Errorf("volume %s: %w", v.FullName(), ErrNoSpace)
	}
	s.addVolume(v)
	s.raiseBase(v)
	return nil
}

// MostCopies is how many a volume may ask for: one for each domain, or the pool's number if it has lost
// a domain. The volume is degraded then.
func (s *State) MostCopies(pool string) int {
	if p := s.Pools[pool]; p != nil {
		return max(p.Copies, len(s.Domains(pool)))
	}
	return 0
}

func (s *State) checkCopies(pool string, copies int) error {
	if copies < 1 || copies > MaxCopies {
		return fmt.Errorf("%w: copies: want 1 to %d, not %d", ErrInvalid, MaxCopies, copies)
	}
	if copies > s.MostCopies(pool) {
		return fmt.Errorf("%w: copies: %d need as many %s, and pool %s has %d", ErrInvalid, copies, s.domainKinds(pool), pool, len(s.Domains(pool)))
	}
	return nil
}

// raiseBase gives a template at least as many copies as its clone, which needs it.
func (s *State) raiseBase(clone *Volume) {
	if base := s.Volumes[clone.Base]; base != nil && base.Copies < clone.Copies {
		s.editVolume(base.ID).Copies = clone.Copies
	}
}

// Edit is a user's change of a volume, through any node. One of its fields after Epoch is set.
type Edit struct {
	Volume ID     `json:"volume"`
	Epoch  uint64 `json:"epoch"` // for those that need an unused volume

	Grow    uint64 `json:"grow,omitempty"` // to this size; the owner follows
	Copies  int    `json:"copies,omitempty"`
	Trash   int64  `json:"trash,omitempty"`   // the time
	Restore string `json:"restore,omitempty"` // under this name
	Delete  bool   `json:"delete,omitempty"`
	// These need level 0.4.
	Unseal bool   `json:"unseal,omitempty"`
	Rename string `json:"rename,omitempty"`
}

func (s *State) edit(e *Edit) error {
	v := s.Volumes[e.Volume]
	switch {
	case v == nil || v.Deleting:
		return fmt.Errorf("the volume: %w", ErrNotFound)
	case e.Grow != 0 && v.Sealed:
		return fmt.Errorf("%w: volume %s is a template, which never changes", ErrInvalid, v.FullName())
	case e.Grow != 0 && len(v.Readers) > 0:
		return fmt.Errorf("volume %s: %w by %s", v.FullName(), ErrInUse, v.User())
	case e.Grow != 0:
		s.editVolume(v.ID).Size = max(v.Size, e.Grow)
		return nil
	case e.Copies != 0:
		return s.setCopies(v, e.Copies)
	case v.User() != "":
		return fmt.Errorf("volume %s: %w by %s", v.FullName(), ErrInUse, v.User())
	case v.Epoch != e.Epoch:
		return fmt.Errorf("volume %s: %w", v.FullName(), ErrStale)
	case e.Restore+e.Rename != "" && s.Find(v.Pool, e.Restore+e.Rename) != nil:
		return fmt.Errorf("volume %s/%s: %w", v.Pool, e.Restore+e.Rename, ErrExists)
	case (e.Unseal || e.Rename != "") && (!v.Listed() || v.Incomplete):
		return fmt.Errorf("the volume: %w", ErrNotFound)
	case e.Rename != "": // linked clones name their template by its ID
		v = s.editVolume(v.ID)
		s.takeOver(v, "", Holder{})
		s.rename(v, e.Rename)
		return nil
	}
	if e.Restore == "" {
		if err := s.checkNoClones(v, e.Delete || e.Unseal); err != nil {
			return err
		}
	} else if base := s.Volumes[v.Base]; base != nil && !base.Listed() {
		return fmt.Errorf("%w: restore its template %s first", ErrInvalid, base.FullName())
	}
	v = s.editVolume(v.ID)
	s.takeOver(v, "", Holder{})
	switch {
	case e.Restore != "":
		s.rename(v, e.Restore)
		v.Trashed = 0
		s.raiseBase(v)
	case e.Unseal:
		v.Sealed = false
	case e.Delete:
		v.condemn()
	default:
		v.Trashed = e.Trash
	}
	return nil
}

// checkNoClones refuses a change that would take a template away from its linked clones. Clones in the trash count only
// if forGood says that the template's content cannot be restored afterwards.
func (s *State) checkNoClones(v *Volume, forGood bool) error {
	var names []string
	for _, c := range s.VolumesOf(v.Pool) {
		if c.Base == v.ID && (c.Listed() || forGood && !c.Deleting) {
			names = append(names, c.Name)
		}
	}
	if len(names) > 0 {
		return fmt.Errorf("volume %s: %w as the template of %d linked clones, such as %s", v.FullName(), ErrInUse, len(names), names[0])
	}
	return nil
}

func (s *State) setCopies(v *Volume, copies int) error {
	if err := s.checkCopies(v.Pool, copies); err != nil {
		return err
	}
	for _, c := range s.VolumesOf(v.Pool) {
		if c.Base == v.ID && c.Listed() && c.Copies > copies {
			return fmt.Errorf("%w: copies: its linked clone %s has %d, and needs its template", ErrInvalid, c.Name, c.Copies)
		}
	}
	v = s.editVolume(v.ID)
	v.Copies = copies
	s.raiseBase(v)
	return nil
}

// HasCurrentLegIn reports whether a domain has a current copy of the volume.
func (v *Volume) HasCurrentLegIn(domain string) bool {
	return slices.ContainsFunc(v.Legs, func(g Leg) bool { return g.State == Current && g.Domain == domain })
}

// Complete lists a volume that is being made, and reports whether there was one.
func (s *State) Complete(id ID) bool {
	if s == nil || s.Volumes[id] == nil || !s.Volumes[id].Incomplete || s.Volumes[id].Deleting {
		return false
	}
	s.Clock++
	s.editVolume(id).Incomplete = false
	return true
}

// Condemn deletes a volume without readers for good, and fences its owner.
func (s *State) Condemn(id ID) {
	s.Clock++
	s.condemn(id)
}

func (s *State) condemn(id ID) {
	v := s.editVolume(id)
	s.takeOver(v, "", Holder{})
	v.condemn()
}
