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
func (s *Manager) labelsOf(vmName string) []label {
	if s.tables == nil {
		return nil
	}
	all, _ := replicated.Decode[[]label](s.tables.Labels, s.keysOf(vmName)[0])
	return all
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

// Stored returns the stored name of a VM's snapshot. An empty name stays empty, and so does the name of an orphan.
func (s *Manager) Stored(vmName, name string) (string, error) {
	if name == "" || len(s.labelsOf(vmName)) == 0 {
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
	for n := 2; isStored(all, stored) || indexOf(all, stored) >= 0; n++ {
		suffix := "." + strconv.Itoa(n)
		stored = name[:max(min(len(name), maxName-len(suffix)), 1)] + suffix
	}
	return stored, err
}

// Change renames a snapshot, or replaces its notes. The warnings name the nodes that have not stored the change yet.
func (s *Manager) Change(ctx context.Context, vmName, name string, c v1.SnapshotChange) (warnings []string, err error) {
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
	defer s.Locks.Lock("labels " + s.keysOf(vmName)[0])()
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
	return s.storeLabel(ctx, vmName, all, x)
}

func (s *Manager) checkRename(all []labelled, vmName, from, to string) error {
	if strings.Contains(from, "+") {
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
	return nil
}

// storeLabel stores the label of one snapshot. It also drops those of deleted snapshots, unless a pool that may have
// them cannot be read.
func (s *Manager) storeLabel(ctx context.Context, vmName string, all []labelled, x *labelled) (warnings []string, err error) {
	complete := len(s.Node.Pools.Unusable()) == 0
	labels := slices.DeleteFunc(s.labelsOf(vmName), func(l label) bool {
		exists := slices.ContainsFunc(all, func(other labelled) bool { return l.isOf(&other.Snapshot) })
		return l.Stored == x.Name || complete && !exists
	})
	l := label{Stored: x.Name, Made: x.Made, Name: x.name}
	if x.notes != x.Notes {
		l.Notes = &x.notes
	}
	text, _ := json.Marshal(append(labels, l)) // it cannot fail
	return s.tables.Labels.SetRecord(ctx, s.keysOf(vmName)[0], text)
}
