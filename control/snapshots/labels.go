package snapshots

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/replicated"
	"ringo/internal/release"
	"ringo/node/snapshot"
)

// A snapshot consists of volumes that bear the name with which it was taken: its stored name. They lie in several pools,
// and no single write could rename them all. So a rename changes none of them, and gives the snapshot a label instead.
//
// The methods of Manager take and return the names that users see. Package node/snapshot knows only stored names.

// label has what a user has changed of a snapshot.
type label struct {
	Stored string `json:"stored"`
	// Made tells the snapshot from a later one with the same stored name.
	Made  time.Time `json:"made"`
	Name  string    `json:"name"`
	Notes *string   `json:"notes,omitempty"` // nil: those with which it was taken
}

func (l *label) isOf(s *snapshot.Snapshot) bool {
	unreadable := s.Made.IsZero()
	return l.Stored == s.Name && (unreadable || l.Made.Equal(s.Made))
}

// labelled is a snapshot with the name and the notes that users see.
type labelled struct {
	snapshot.Snapshot
	name, notes string
}

// labelsOf returns the labels of a VM's snapshots.
func (s *Manager) labelsOf(vmName string) []label { return s.labelsAt(s.keysOf(vmName)[0]) }

func (s *Manager) labelsAt(key string) []label {
	if s.tables == nil {
		return nil
	}
	all, _ := replicated.Decode[[]label](s.tables.Labels, key)
	return all
}

// lockNames serializes the changes of the names of a VM's snapshots.
func (s *Manager) lockNames(vmName string) (unlock func()) {
	return s.Locks.Lock("labels " + s.keysOf(vmName)[0])
}

// listLabelled returns a VM's snapshots, the oldest first.
func (s *Manager) listLabelled(vmName string) ([]labelled, error) {
	stored, err := s.Node.Snapshots.List(vmName)
	return applyLabels(stored, s.labelsOf(vmName)), err
}

// applyLabels gives each snapshot a name of its own. One whose label is another's name keeps its stored name: that
// other one may have been adopted, or taken on a node that had not got the label yet.
func applyLabels(stored []snapshot.Snapshot, labels []label) []labelled {
	all := make([]labelled, len(stored))
	for i, x := range stored {
		all[i] = labelled{x, x.Name, x.Notes}
		if at := slices.IndexFunc(labels, func(l label) bool { return l.isOf(&x) }); at >= 0 {
			all[i].name = labels[at].Name
			all[i].notes = *cmp.Or(labels[at].Notes, &x.Notes)
		}
	}
	for i := firstClash(all); i >= 0; i = firstClash(all) {
		all[i].name = all[i].Name
	}
	return all
}

// firstClash returns the index of a renamed snapshot whose name another one has too, or -1.
func firstClash(all []labelled) int {
	return slices.IndexFunc(all, func(x labelled) bool {
		return x.name != x.Name && slices.ContainsFunc(all, func(other labelled) bool { return other.name == x.name && other.Name != x.Name })
	})
}

func indexOf(all []labelled, name string) int {
	return slices.IndexFunc(all, func(x labelled) bool { return x.name == name })
}

func isStored(all []labelled, name string) bool {
	return slices.ContainsFunc(all, func(x labelled) bool { return x.Name == name })
}

// isGenerated reports whether the node has chosen a name. No such snapshot is renamed.
func isGenerated(name string) bool { return strings.Contains(name, "+") }

// Found is a snapshot whose name was looked up. It means the same one after any rename.
type Found struct{ Name, Stored string }

// Find looks a name up once, for an operation of several steps.
func (s *Manager) Find(vmName, name string) (Found, error) {
	stored, err := s.Stored(vmName, name)
	return Found{name, stored}, err
}

// Stored returns the stored name of a VM's snapshot. An empty name stays empty, and so does the name of an orphan.
func (s *Manager) Stored(vmName, name string) (string, error) {
	if name == "" || isGenerated(name) || len(s.labelsOf(vmName)) == 0 {
		return name, nil
	}
	all, err := s.listLabelled(vmName)
	if err != nil {
		return "", err
	}
	if i := indexOf(all, name); i >= 0 {
		return all[i].Name, nil
	}
	if s.Node.Snapshots.IsOrphan(vmName, name) {
		return name, nil
	}
	return "", errNotAmong(all, vmName, name)
}

func errNotAmong(all []labelled, vmName, name string) error {
	var names []string
	for _, x := range all {
		names = append(names, x.name)
	}
	return snapshot.ErrNotAmong(names, vmName, name)
}

// storedForNew returns the stored name for a new snapshot. That is its own name, unless the volumes of a renamed one bear it.
func (s *Manager) storedForNew(vmName, name string) (string, error) {
	if s.isBeingTaken(vmName, name) {
		return "", errBeingTaken(vmName, name)
	}
	if len(s.labelsOf(vmName)) == 0 {
		return name, nil
	}
	all, err := s.listLabelled(vmName)
	if err != nil {
		return "", err
	}
	if indexOf(all, name) >= 0 {
		return "", snapshot.ErrTaken(vmName, name)
	}
	maxName, _, err := s.Node.Snapshots.Support(vmName)
	stored := name
	for n := 2; isStored(all, stored) || indexOf(all, stored) >= 0 || s.isBeingTaken(vmName, stored); n++ {
		suffix := "." + strconv.Itoa(n)
		stored = name[:max(min(len(name), maxName-len(suffix)), 1)] + suffix
	}
	return stored, err
}

// nameOfVM is a name among the snapshots of a VM.
type nameOfVM struct{ vm, name string }

// reserve chooses the stored name of a new snapshot. Until release is called, no other snapshot gets either name: no list
// has the new one before it is complete, which takes minutes with much memory.
func (s *Manager) reserve(vmName, name string) (stored string, release func(), err error) {
	defer s.lockNames(vmName)()
	if stored, err = s.storedForNew(vmName, name); err != nil {
		return "", nil, err
	}
	s.taking.Store(nameOfVM{vmName, name}, nil)
	s.taking.Store(nameOfVM{vmName, stored}, nil)
	return stored, func() {
		s.taking.Delete(nameOfVM{vmName, name})
		s.taking.Delete(nameOfVM{vmName, stored})
	}, nil
}

func (s *Manager) isBeingTaken(vmName, name string) bool {
	_, is := s.taking.Load(nameOfVM{vmName, name})
	return is
}

func errBeingTaken(vmName, name string) error {
	return errcode.Exists.New("a snapshot "+name+" of VM "+vmName+" is being taken", "choose another name")
}

// Change renames a snapshot, or replaces its notes. The warnings name the nodes that have not stored the change yet.
func (s *Manager) Change(ctx context.Context, vmName, name string, c v1.SnapshotChange) (warnings []string, err error) {
	defer s.lockNames(vmName)()
	for _, wanted := range []string{name, c.Name} {
		if s.isBeingTaken(vmName, wanted) {
			return nil, errBeingTaken(vmName, wanted)
		}
	}
	return s.change(ctx, vmName, name, c)
}

// change is Change for a caller that holds lockNames.
func (s *Manager) change(ctx context.Context, vmName, name string, c v1.SnapshotChange) (warnings []string, err error) {
	if c.Name == "" && c.Notes == nil {
		return nil, fault.Field("name", "give a new name or new notes")
	}
	if err := s.Node.Level().Require(release.Level05, "a change of a snapshot"); err != nil {
		return nil, err
	}
	if s.tables == nil {
		return nil, errcode.Conflict.New("the node has no keys yet, and so cannot store a change of a snapshot", "")
	}
	defer s.Events.Changed("volumes")
	all, err := s.listLabelled(vmName)
	if err != nil {
		return nil, err
	}
	i := indexOf(all, name)
	if i < 0 {
		return nil, errNotAmong(all, vmName, name)
	}
	x := &all[i]
	if x.Made.IsZero() {
		return nil, errcode.Conflict.Errorf("VM %s: snapshot %s: %s", vmName, name, x.Problem)
	}
	if c.Name != "" && c.Name != name {
		if err := s.checkRename(all, vmName, name, c.Name); err != nil {
			return nil, err
		}
		x.name = c.Name
	}
	if c.Notes != nil {
		x.notes = *c.Notes
	}
	return s.storeLabels(ctx, vmName, all)
}

func (s *Manager) checkRename(all []labelled, vmName, from, to string) error {
	if isGenerated(from) {
		found := fmt.Sprintf("VM %s: snapshot %s belongs to a schedule, a backup or a hibernation, which finds it by its name", vmName, from)
		return errcode.Conflict.New(found, "take another snapshot to keep")
	}
	maxName, _, err := s.Node.Snapshots.Support(vmName)
	if err != nil {
		return err
	}
	if err := snapshot.CheckName(to, maxName); err != nil {
		return fault.Field("name", "%v", err)
	}
	if indexOf(all, to) >= 0 {
		return snapshot.ErrTaken(vmName, to)
	}
	return s.Node.Snapshots.CheckNoOrphan(vmName, to)
}

// storeLabels makes a VM's record say what all has. The caller holds lockNames.
func (s *Manager) storeLabels(ctx context.Context, vmName string, all []labelled) (warnings []string, err error) {
	complete := len(s.Node.Pools.Unusable()) == 0
	text, _ := json.Marshal(labelsFor(all, s.labelsOf(vmName), complete)) // it cannot fail
	return s.tables.Labels.SetRecord(ctx, s.keysOf(vmName)[0], text)
}

// labelsFor returns the labels that give the snapshots their names and notes. Unless the list is complete, it keeps the
// old labels of those that the list lacks.
func labelsFor(all []labelled, old []label, complete bool) (labels []label) {
	for _, l := range old {
		i := slices.IndexFunc(all, func(x labelled) bool { return x.Name == l.Stored })
		if i < 0 && !complete || i >= 0 && all[i].Made.IsZero() {
			labels = append(labels, l)
		}
	}
	for _, x := range all {
		l := label{Stored: x.Name, Made: x.Made, Name: x.name}
		if x.notes != x.Notes {
			l.Notes = &x.notes
		}
		if !x.Made.IsZero() && (l.Name != l.Stored || l.Notes != nil) {
			labels = append(labels, l)
		}
	}
	return labels
}

// dropOverruled drops the labels that have given way to the name of another snapshot. One would else come back when that
// snapshot is deleted, and a repeated request would delete its bearer too.
func (s *Manager) dropOverruled(vmName string) error {
	if len(s.labelsOf(vmName)) == 0 {
		return nil
	}
	defer s.lockNames(vmName)()
	all, err := s.listLabelled(vmName)
	if err == nil && hasOverruled(all, s.labelsOf(vmName)) {
		_, err = s.storeLabels(context.Background(), vmName, all)
	}
	return err
}

func hasOverruled(all []labelled, labels []label) bool {
	return slices.ContainsFunc(labels, func(l label) bool {
		return slices.ContainsFunc(all, func(x labelled) bool { return l.isOf(&x.Snapshot) && x.name != l.Name })
	})
}
