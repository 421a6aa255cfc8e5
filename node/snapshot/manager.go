package snapshot

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/hv"
	"ringo/internal/oplock"
	"ringo/memory/budget"
	"ringo/node/errdefs"
	"ringo/node/log"
	"ringo/node/storage"
	"ringo/node/store"
	"ringo/node/vm"
	"ringo/storage/checkpoint"
	"ringo/storage/pool"
)

// ErrNotFound says that a VM has no snapshot of that name.
var ErrNotFound = errcode.NotFound.New("there is no such snapshot", "look at the list of snapshots")

// Snapshot describes one.
type Snapshot struct {
	Name   string
	Made   time.Time
	Memory bool   // the VM was on, and a revert resumes it
	Takes  uint64 // bytes of its checkpoint, without the snapshots of the disks
	Notes  string
	Backup bool // the base of a backup
	// Problem says which part it lacks, so that the VM cannot be reverted to it.
	Problem string

	WasOn    bool
	DiskData uint64    // bytes in the snapshots of its disks
	LeftOut  []string  // the disks with snapshot: false
	Expires  time.Time // zero if it stays

	volume  string            // POOL/NAME of the checkpoint
	about   *checkpoint.About // nil if that cannot be read
	foreign bool              // of an earlier VM of the same name
	partial bool              // a volume is there, and its snapshot is not
}

// Env is what snapshots need of their node.
type Env struct {
	Log    *log.Log
	Config *store.Config
	VMs    *vm.Manager
	Editor *vm.Editor
	Pools  *storage.Pools
	Heap   *budget.Account // is charged for the state of a VM during a revert
}

// Manager lists, takes, reverts, moves and deletes the snapshots of a node's VMs. Any goroutine may use it.
type Manager struct {
	env Env

	mu      oplock.Mutex // held while a checkpoint that is a volume of its own is read into headers, or removed from it
	headers sync.Map     // a cache of header values by POOL/NAME

	jobs      jobs
	moving    sync.Map // its values are the names of the VMs of BeginMove
	exporting sync.Map // the names of the temporary snapshots and checkpoints of open exports

	fileReaders sync.Map // its keys are *fileReader
	labels      atomic.Pointer[Labels]
}

// New makes the manager of a node.
func New(env Env) *Manager { return &Manager{env: env} }

// List gives the snapshots of a VM, the oldest first.
func (m *Manager) List(vm string) ([]Snapshot, error) {
	all, err := m.listByName(vm)
	return slices.DeleteFunc(all, func(s Snapshot) bool { return s.foreign }), err
}

// Count is the length of List, without the snapshots of backups.
func (m *Manager) Count(vm string) int {
	all, _ := m.List(vm) // a VM that is gone has none
	return len(slices.DeleteFunc(all, func(s Snapshot) bool { return isBackup(s.Name) }))
}

// Orphans returns how many snapshots Adopt would give a VM.
func (m *Manager) Orphans(vm string) int {
	all, _ := m.listByName(vm) // a VM that is gone has none
	return len(slices.DeleteFunc(all, func(s Snapshot) bool { return !s.foreign }))
}

// IsOrphan reports whether a snapshot is one of Orphans.
func (m *Manager) IsOrphan(vm, name string) bool {
	s, err := m.find(vm, name)
	return err == nil && s.foreign
}

// MayExist reports whether any VM of a name has snapshots, or a pool cannot tell.
func (m *Manager) MayExist(vm string) bool {
	return m.hasUnusablePool() || slices.ContainsFunc(m.env.Pools.Stores(), func(p storage.NamedStore) bool {
		return slices.ContainsFunc(filedUnder(p, vm), func(v pool.Info) bool {
			_, ok := nameIn(vm, v)
			return ok
		})
	})
}

func (m *Manager) hasUnusablePool() bool { return len(m.env.Pools.Unusable()) > 0 }

// Adopt gives a VM the snapshots of earlier VMs of its name.
func (m *Manager) Adopt(vm string) error {
	all, err := m.listByName(vm)
	if err != nil {
		return err
	}
	identity, err := m.env.VMs.Identity(vm)
	if err != nil {
		return err
	}
	if identity.ID() == "" {
		return m.env.VMs.SetIdentity(vm, "")
	}
	for _, s := range all {
		if s.foreign && s.about != nil {
			identity = identity.Adopting(labelOf(s.about))
		}
	}
	return m.env.VMs.SetIdentity(vm, identity)
}

func errForeign(vm, name string) error {
	err := fmt.Errorf("VM %s: %w: %q belongs to an earlier VM of this name", vm, errdefs.ErrInUse, name)
	return errcode.WithRemedy(err, remedy.DeleteOrAdoptSnapshot.ForItem(vm, name))
}

// listByName lists the snapshots of a VM, and the orphans that deleted VMs of its name have left.
func (m *Manager) listByName(vm string) ([]Snapshot, error) {
	all, _, err := m.listCheckpoints(vm)
	return all, err
}

// listCheckpoints returns the same snapshots as listByName, and also the superseded checkpoints.
func (m *Manager) listCheckpoints(vm string) ([]Snapshot, []superseded, error) {
	o, err := m.owner(vm)
	if err != nil {
		return nil, nil, err
	}
	var all []Snapshot
	former := sync.OnceValue(func() formerNames { return m.env.VMs.FormerNames() })
	for _, p := range m.env.Pools.Stores() {
		for _, v := range filedUnder(p, o.names...) {
			name, present, ok := o.nameIn(v)
			if !ok {
				continue
			}
			s := Snapshot{Name: name, Takes: v.Used, Backup: isBackup(name), volume: p.Name + "/" + v.Name}
			switch a, err := m.header(p, s.volume, v.Name); {
			case err != nil:
				s.foreign, s.Problem = !o.mayOwn(name, m.hasVolume), "it cannot be read: "+err.Error()
			case m.env.Pools.ClusterPool(p.Name) != nil && o.leavesToNamesake(a):
				continue
			case !o.owns(a) && former().bearer(a) != "":
				continue
			default:
				s.about = a
				s.Made = a.Made
				s.Memory = a.Memory > 0
				s.foreign = !o.owns(a)
				s.Notes = a.Notes
				s.WasOn = a.On || a.Ran || a.Memory > 0
				s.LeftOut = a.LeftOut
				s.Expires = a.Expires
			}
			if present || !s.foreign {
				all = append(all, s)
			}
		}
	}
	for i := range all {
		all[i].findParts(m.stat)
	}
	slices.SortStableFunc(all, func(a, b Snapshot) int { return a.Made.Compare(b.Made) })
	all, others := o.split(all)
	return all, others, nil
}

func (m *Manager) hasVolume(full string) bool {
	p, volume, err := m.env.Pools.Volume(full)
	return err == nil && p.Has(volume)
}

func (m *Manager) stat(full string) (pool.Info, bool) {
	p, volume, err := m.env.Pools.Volume(full)
	if err != nil {
		return pool.Info{}, false
	}
	return p.Stat(volume)
}

// findParts adds up the sizes of the disks' snapshots, and records one that is missing.
func (s *Snapshot) findParts(stat func(full string) (pool.Info, bool)) {
	if s.about == nil {
		return
	}
	for _, volume := range slices.Sorted(maps.Keys(s.about.Volumes)) {
		part := volume
		_, hasVolume := stat(volume)
		if hasVolume {
			part = s.about.Volumes[volume]
		}
		info, hasPart := stat(part)
		s.DiskData += info.Used
		if !hasPart {
			s.Problem, s.partial = fmt.Sprintf("the volume %s is not there any more", part), s.partial || hasVolume
		}
	}
}

// find gives a snapshot of a VM, or of an earlier VM of its name.
func (m *Manager) find(vm, name string) (*Snapshot, error) {
	all, err := m.listByName(vm)
	if err != nil {
		return nil, err
	}
	var others []Snapshot
	var orphan *Snapshot
	for i := range all {
		switch s := &all[i]; {
		case s.Name == name && !s.foreign:
			return s, nil
		case s.Name == name:
			orphan = s
		case !s.foreign:
			others = append(others, *s)
		}
	}
	if orphan != nil {
		return orphan, nil
	}
	return nil, ErrNotAmong(m.allShown(vm, others), vm, name)
}

// ErrNotAmong says that a VM has no snapshot of a name, and which it has.
func ErrNotAmong(names []string, vm, name string) error {
	if len(names) == 0 {
		return fmt.Errorf("VM %s: %w: it has none", vm, ErrNotFound)
	}
	return fmt.Errorf("VM %s: %w: %q; there are: %s", vm, ErrNotFound, name, strings.Join(names, ", "))
}

// findAfresh is find for an operation on the snapshot. It also asks the nodes and disks that have just failed a list.
func (m *Manager) findAfresh(vm, name string) (*Snapshot, error) {
	o, err := m.owner(vm)
	if err != nil {
		return nil, err
	}
	for _, p := range m.env.Pools.Stores() {
		if slabs := m.env.Pools.SlabPool(p.Name); slabs != nil {
			for _, v := range filedUnder(p, o.names...) {
				slabs.AskAgain(v.Name)
			}
		}
	}
	return m.find(vm, name)
}

// usable returns the description of a snapshot that a user or a schedule has taken. It fails unless the snapshot has
// all its parts.
func (m *Manager) usable(vm, name string) (*checkpoint.About, error) {
	switch s, err := m.findAfresh(vm, name); {
	case err != nil:
		return nil, err
	case s.foreign:
		return nil, errForeign(vm, name)
	case s.Backup:
		return nil, fmt.Errorf("VM %s: snapshot %s is %w as the base of a backup, and may lack disks; restore that backup instead", vm, name, errdefs.ErrInUse)
	case s.Problem != "":
		return nil, errcode.Conflict.Errorf("VM %s: snapshot %s: %s", vm, m.shown(vm, name), s.Problem)
	default:
		return m.as(vm, s.about), nil
	}
}

// definitionOf returns the definition in a snapshot, and the snapshot's description. It fails if the snapshot is not
// usable.
func (m *Manager) definitionOf(v *vm.VM, name string) (*bundle.VM, *checkpoint.About, error) {
	about, err := m.usable(v.Name(), name)
	if err != nil {
		return nil, nil, err
	}
	d, err := m.definitionIn(about, v)
	return d, about, err
}

// Delete removes a snapshot with the snapshots of its disks.
func (m *Manager) Delete(vm, name string) error {
	s, err := m.findAfresh(vm, name)
	if err != nil {
		return err
	}
	if err := m.CheckUnread(vm, name); err != nil {
		return err
	}
	if !isBackup(name) {
		err = ErrMoving
		if !m.isMoving(vm) {
			err = m.deleteSupersededIfDecided(vm)
		}
		if err != nil {
			return fmt.Errorf("VM %s: %w", vm, err)
		}
	}
	if user, _ := m.namesakeUsing(vm, s.about); user != "" { // as far as the nodes answer
		return fmt.Errorf("VM %s: snapshot %s is %w by VM %s, which has its volumes", vm, m.shown(vm, name), errdefs.ErrInUse, user)
	}
	return m.remove(s.volume)
}

// remove deletes the snapshot whose checkpoint is the volume POOL/NAME.
func (m *Manager) remove(full string) error {
	p, volume, err := m.env.Pools.Volume(full)
	if err != nil {
		return err
	}
	about, err := m.header(p, full, volume)
	if err == nil && !m.isLeftover(p, full, about) {
		if len(about.Volumes) > 0 {
			if err := m.deleteCopies(full, about); err != nil {
				return err
			}
		}
		err = m.env.Pools.DeleteVolumes(slices.Collect(maps.Values(about.Volumes)))
	}
	if err != nil && !errors.Is(err, checkpoint.ErrDamaged) && !errors.Is(err, pool.ErrAbsent) {
		return err
	}
	m.forgetHeader(full)
	return p.Delete(volume)
}

// about describes a snapshot of a VM.
func (m *Manager) about(vmName, name string) (*checkpoint.About, error) {
	s, err := m.findAfresh(vmName, name)
	if err != nil {
		return nil, err
	}
	if s.foreign {
		return nil, fmt.Errorf("%w: %s belongs to an earlier VM of this name", ErrNotFound, name)
	}
	p, volume, err := m.env.Pools.Volume(s.volume)
	if err != nil {
		return nil, err
	}
	a, err := m.header(p, s.volume, volume)
	return m.as(vmName, a), err
}

// definitionIn parses the definition of an export's instant. The node's settings may have changed since.
func (m *Manager) definitionIn(about *checkpoint.About, v *vm.VM) (*bundle.VM, error) {
	d, err := m.env.VMs.Validate(v.Name(), []byte(about.Definition))
	problems, ok := errors.AsType[bundle.Problems](err)
	if !ok {
		return d, err
	}
	d = v.Definition()
	if text, err := m.env.VMs.TextInEffect(v); err == nil && string(text) == about.Definition && d == v.Definition() {
		return d, nil
	}
	// The problem's line is of no text that the user has.
	return nil, fmt.Errorf("VM %s: %w: the node's settings no longer fit its snapshot: %s", v.Name(), hv.ErrState, problems[0].Msg)
}
