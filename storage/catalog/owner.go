package catalog

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
)

// Acquire makes the proposer the owner of a volume that is still in Epoch.
type Acquire struct {
	Volume ID     `json:"volume"`
	Epoch  uint64 `json:"epoch"`
	Holder Holder `json:"holder"`
	// Frozen says that the volume's local VM has migrated to the proposer. The owner still holds the volume for that
	// VM, but has no write in flight, so it need not be fenced. It needs level 0.4.
	Frozen bool `json:"frozen,omitempty"`
	// InTrash lets a task have a volume that is in the trash, for the sake of its embedded volumes. It needs level 0.5.
	InTrash bool `json:"inTrash,omitempty"`
}

func (s *State) acquire(from string, a *Acquire) error {
	v, repair := s.Volumes[a.Volume], a.Holder.Kind == Repair
	switch {
	case v == nil || !repair && !v.Listed() && (!a.InTrash || v.Deleting):
		return fmt.Errorf("the volume: %w", ErrNotFound)
	case v.Epoch != a.Epoch || repair && v.Owner != "":
		return fmt.Errorf("volume %s: %w", v.FullName(), ErrStale)
	case a.Frozen && a.Holder.Kind == LocalVM && v.Holder.Is(a.Holder):
		s.handOver(s.editVolume(v.ID), from, a.Holder, true)
		return nil
	case !repair && v.User() != "":
		return fmt.Errorf("volume %s: %w by %s", v.FullName(), ErrInUse, v.User())
	case v.Sealed && (a.Holder.Kind == HAVM || a.Holder.Kind == LocalVM):
		return fmt.Errorf("%w: volume %s is a template; give the VM a linked clone of it, or make the disk read-only", ErrInvalid, v.FullName())
	}
	v = s.editVolume(v.ID)
	if a.Holder.Kind == HAVM || a.Holder.Kind == LocalVM {
		v.Starts++
	}
	s.takeOver(v, from, a.Holder)
	return nil
}

// takeOver gives a volume a new owner, or none, without the consent of the last one.
func (s *State) takeOver(v *Volume, to string, h Holder) {
	if v.Owner != "" {
		for i := range v.Legs {
			s.fenceLeg(&v.Legs[i], v.Owner)
		}
		// A repair writes to a current leg only what another one has.
		v.Unequal = v.Unequal || v.Holder.Kind != Repair && v.DiffersAfterCrash()
	}
	s.handOver(v, to, h, false)
	v.Handed = false
}

// DiffersAfterCrash reports whether a crash can leave the volume inconsistent: its current legs may then differ from
// each other, or from the checksums.
func (v *Volume) DiffersAfterCrash() bool { return v.Count(Current) > 1 || v.Checksums.Salt != 0 }

// handOver gives a volume a new owner, or none. The last one has no write in flight.
func (s *State) handOver(v *Volume, to string, h Holder, migrated bool) {
	v.passResyncs(migrated)
	if v.Owner != "" {
		v.Stamped = Stamp{}
	}
	v.Owner = to
	v.Holder = h
	v.Epoch = s.Clock
	v.Serial = 0
	v.Handed = true
	if to == "" {
		v.Holder = Holder{}
	}
	if v.Incomplete {
		v.condemn()
	}
}

// Update is a change by the owner of a volume. Serial rises with each, so that a later one voids all
// that are still in flight. Its steps are taken in the order of its fields.
type Update struct {
	Volume ID     `json:"volume"`
	Epoch  uint64 `json:"epoch"`
	Serial uint64 `json:"serial"`

	Labelled uint32 `json:"labelled,omitempty"` // can only raise the volume's
	// Grant lengthens the legs to between Least and Most slabs. A leg that is not current gets them
	// only if it has room.
	Grant *Grant `json:"grant,omitempty"`
	// Shorten frees the slabs from this position on. No write to them may be in flight.
	Shorten uint32 `json:"shorten,omitempty"`
	// AddLeg adds an empty leg outside the domains that it lists.
	AddLeg    *[]string `json:"addLeg,omitempty"`
	RemoveLeg uint32    `json:"removeLeg,omitempty"`
	FreeLeg   uint32    `json:"freeLeg,omitempty"` // a removed one, whose label is erased
	Resync    *Resync   `json:"resync,omitempty"`

	// PlaceLeg adds a leg on the given LUNs. From level 0.4 on it replaces AddLeg.
	PlaceLeg *Placement `json:"placeLeg,omitempty"`
	// KeepCopies refuses a RemoveLeg that would leave the volume short of copies. It needs level 0.4.
	KeepCopies bool `json:"keepCopies,omitempty"`

	// Holder passes the volume from a task to a VM that has opened it too. Only a local pool allows that.
	Holder *Holder `json:"holder,omitempty"`

	Unreadable *[]BadRange `json:"unreadable,omitempty"` // replaces the volume's
	// Checksums gives checksums to a volume that has none, and starts the scrub that computes them. For a volume that
	// has them, it only sets Complete.
	Checksums *Checksums `json:"checksums,omitempty"`
	Scrub     *Scrub     `json:"scrub,omitempty"`

	// Replaces deletes an unused, sealed volume, so that an embedded copy in Content gets its name. It needs level 0.5.
	Replaces ID `json:"replaces,omitempty"`

	Content *Content `json:"content,omitempty"` // also completes the volume
	Seal    bool     `json:"seal,omitempty"`
	Equal   bool     `json:"equal,omitempty"` // ends Unequal
	Release Release  `json:"release,omitempty"`
	Stamped Stamp    `json:"stamped,omitzero"` // with a drained release
}

// Grant is a request for slabs.
type Grant struct {
	Least, Most uint32
	// Avoid lists the unreachable disks of a local pool. The pool's log fills it in.
	Avoid []ID `json:",omitempty"`
}

// Content is what only the owner of a volume knows.
type Content struct {
	// Size replaces the volume's size if that is still Was, and otherwise can only raise it.
	Size      uint64     `json:"size"`
	Was       uint64     `json:"was"`
	Used      uint64     `json:"used"`
	Snapshots []Snapshot `json:"snapshots,omitempty"`
	Embedded  []Snapshot `json:"embedded,omitempty"`
	// SameLists says that Snapshots and Embedded are left out, since they are as last reported. It needs level 0.5.
	SameLists bool `json:"sameLists,omitempty"`
}

// Release is the way in which an owner gives a volume up.
type Release string

// The ways.
const (
	Drained   Release = "drained"   // every write has been answered
	Undrained Release = "undrained" // the next owner has to fence this one
)

func (s *State) update(from string, u *Update) error {
	v := s.Volumes[u.Volume]
	if !v.OwnedBy(from, u.Epoch) || u.Serial <= v.Serial {
		return fmt.Errorf("%w: node %s does not have the volume in epoch %d", ErrStale, from, u.Epoch)
	}
	if u.Replaces != 0 {
		if err := s.checkReplaceable(u.Replaces); err != nil {
			return err
		}
	}
	v = v.clone()
	v.Labelled = min(max(v.Labelled, u.Labelled), v.Length)
	if err := s.updateLegs(v, u); err != nil {
		return err
	}
	v.Serial = u.Serial
	if u.Unreadable != nil {
		v.Unreadable = append([]BadRange(nil), *u.Unreadable...)
	}
	v.updateIntegrity(u)
	if u.Holder != nil {
		v.Holder, v.Starts = *u.Holder, v.Starts+1
	}
	if u.Replaces != 0 {
		s.condemn(u.Replaces)
	}
	if c := u.Content; c != nil {
		if !c.SameLists {
			v.Snapshots = c.Snapshots
			s.setEmbedded(v, c.Embedded)
		}
		if v.Size == c.Was || v.Size < c.Size {
			v.Size = c.Size
		}
		v.Used, v.Incomplete = c.Used, false
		v.Unreported = false
	}
	v.Sealed, v.Unequal = v.Sealed || u.Seal, v.Unequal && !u.Equal
	switch u.Release {
	case Drained:
		s.handOver(v, "", Holder{}, false)
		v.Stamped = u.Stamped
	case Undrained:
		s.takeOver(v, "", Holder{})
	}
	s.Volumes[v.ID] = v
	if v.Deleting && len(v.Legs) == 0 {
		s.forgetVolume(v.ID)
	}
	return nil
}

// Share adds the proposer to the readers of a volume, or with End removes it. A node's tokens rise.
type Share struct {
	Volume ID     `json:"volume"`
	Token  uint64 `json:"token"`
	End    bool   `json:"end,omitempty"`
}

// ReaderToken returns the nth token of a node. An odd token marks a reader that only tasks use: when the node's lease
// has expired, the cluster may end that reader in the node's name.
func ReaderToken(n uint64, revocable bool) uint64 {
	if revocable {
		return 2*n + 1
	}
	return 2 * n
}

func isRevocable(token uint64) bool { return token%2 == 1 }

// RevocableReaders returns the changes that end the readers of a node that only tasks use. They hold for
// nodes that make their tokens with ReaderToken.
func (s *State) RevocableReaders(node string) (ends []Share) {
	if s == nil {
		return nil
	}
	for id, v := range s.Volumes {
		if token := v.Readers[node]; isRevocable(token) {
			ends = append(ends, Share{Volume: id, Token: token, End: true})
		}
	}
	slices.SortFunc(ends, func(a, b Share) int { return cmp.Compare(a.Volume, b.Volume) })
	return ends
}

func (s *State) share(from string, h *Share) error {
	v := s.Volumes[h.Volume]
	switch {
	case v == nil || !h.End && (v.Deleting || v.Incomplete):
		return fmt.Errorf("the volume: %w", ErrNotFound)
	case h.Token < v.Readers[from]:
		return fmt.Errorf("volume %s: %w", v.FullName(), ErrStale)
	case h.End:
		s.editVolume(v.ID).Readers = without(v.Readers, from)
	case v.Owner != "" && v.Holder.Kind != Repair:
		return fmt.Errorf("volume %s: %w by %s", v.FullName(), ErrInUse, v.User())
	default:
		s.editVolume(v.ID).Readers = with(v.Readers, from, h.Token)
	}
	return nil
}

// each calls f with a copy of each volume that is selected, in the order of their IDs.
func (s *State) each(selected func(*Volume) bool, f func(*Volume)) {
	var ids []ID
	for id, v := range s.Volumes {
		if selected(v) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	for _, id := range ids {
		f(s.editVolume(id))
	}
}

// MoveVMs lets volumes follow their HA VMs. to has the new owner of each VM, which may be none.
// drained says that the last owners have no write in flight, as at the end of a live migration.
func (s *State) MoveVMs(to map[string]string, drained bool) {
	if s == nil {
		return
	}
	s.Clock++
	s.each(func(v *Volume) bool {
		_, moves := to[v.Holder.Name]
		return moves && v.Holder.Kind == HAVM
	}, func(v *Volume) {
		if drained {
			s.handOver(v, to[v.Holder.Name], v.Holder, true)
		} else {
			s.takeOver(v, to[v.Holder.Name], v.Holder)
		}
	})
}

// SetHolderKind changes the kind of a holder when HA is turned on or off for a VM. The VM's volumes stay open and keep
// their epochs.
func (s *State) SetHolderKind(node string, was Holder, kind HolderKind) {
	if s == nil {
		return
	}
	s.Clock++
	s.each(func(v *Volume) bool { return v.Owner == node && v.Holder.Is(was) }, func(v *Volume) { v.Holder.Kind = kind })
}

// Relabel gives the volumes of a renamed VM its new name. They stay open and keep their epochs.
func (s *State) Relabel(h Holder) {
	if s == nil {
		return
	}
	s.Clock++
	s.each(func(v *Volume) bool { return v.Holder.Is(h) }, func(v *Volume) { v.Holder = h })
}

// hasTask reports whether a node holds a volume for itself, and not for a VM.
func hasTask(v *Volume, node string) bool {
	return v.Owner == node && (v.Holder.Kind == Task || v.Holder.Kind == Repair)
}

// Awaits reports whether Lose would change anything.
func (s *State) Awaits(node string) bool {
	if s == nil {
		return false
	}
	for _, v := range s.Volumes {
		if hasTask(v, node) {
			return true
		}
	}
	return false
}

// Lose frees the volumes that a node whose lease has expired holds for tasks.
func (s *State) Lose(node string) {
	if s == nil {
		return
	}
	s.Clock++
	s.each(func(v *Volume) bool { return hasTask(v, node) }, func(v *Volume) { s.takeOver(v, "", Holder{}) })
}

// Seize frees the volumes that a lost node holds for a VM without HA, and fences that node from them. volumes names
// them as POOL/NAME, and key is the VM's key, which also finds those that it has got since.
func (s *State) Seize(node, key string, volumes []string) {
	if s == nil {
		return
	}
	s.Clock++
	s.each(func(v *Volume) bool {
		return v.Owner == node && v.Holder.Kind == LocalVM && (v.Holder.Name == key || slices.Contains(volumes, v.FullName()))
	}, func(v *Volume) { s.takeOver(v, "", Holder{}) })
}

// Reset ends all that an earlier start of a node has held, when the node has restarted or was removed.
// It keeps the volumes of its HA VMs, in a new epoch.
func (s *State) Reset(node string) { s.reset(node, false) }

// Succeed is Reset for a live restart. It keeps what any VM of the node writes or reads, so that no other writer comes
// between the two starts.
func (s *State) Succeed(node string) { s.reset(node, true) }

func (s *State) reset(node string, live bool) {
	if s == nil {
		return
	}
	s.Clock++
	for _, id := range slices.Sorted(maps.Keys(s.LUNs)) {
		s.retire(id, node)
		if s.LUNs[id].Adder == node {
			delete(s.LUNs, id)
		}
	}
	s.each(func(v *Volume) bool { return v.Owner == node || v.Readers[node] != 0 }, func(v *Volume) {
		if token := v.Readers[node]; live && token != 0 && !isRevocable(token) {
			v.Readers = with(v.Readers, node, ReaderToken(1, false)) // the new start counts its tokens anew
		} else {
			v.Readers = without(v.Readers, node)
		}
		switch {
		case v.Owner != node:
		case v.Holder.Kind == HAVM, live && v.Holder.Kind == LocalVM:
			s.takeOver(v, node, v.Holder)
		default:
			s.takeOver(v, "", Holder{})
		}
	})
}
