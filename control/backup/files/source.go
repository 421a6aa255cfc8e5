package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/fault"
	"ringo/control/user/users"
	"ringo/internal/vmid"
	"ringo/node/filevm"
	"ringo/storage/block"
)

// source is one instant of a VM's disks.
type source struct {
	// key is equal for two sources that have the same disks.
	key   string
	about v1.FileListing // only the fields that name the source
	// backup is nil for a snapshot.
	backup *backup.Backup
	// open opens the disks. A snapshot is opened for each request anew: an open one could not be deleted or migrated. A
	// backup stays open, with its connections, its cache and its hold.
	open func(context.Context) (*openDisks, error)
}

// openDisks are the read-only disks of a source.
type openDisks struct {
	disks []filevm.Disk
	// defined has the bundle.Disk.Name of each disk that the VM had, and included the numbers of those in the source.
	defined  []string
	included []int
	close    func() error
}

func (s *source) String() string {
	if s.backup != nil {
		return "backup " + s.about.Backup
	}
	return "snapshot " + s.about.Snapshot
}

// find returns the source that a request names, if the user may read it. The server has checked that the user has the
// role own for q.VM, or else administer.
func (m *Manager) find(ctx context.Context, u users.User, q v1.FileSource) (*source, error) {
	q.Disks = slices.Compact(slices.Sorted(slices.Values(q.Disks)))
	if q.Snapshot == "" {
		return m.findBackup(ctx, u, q)
	}
	if q.Backup != "" || q.Target != "" {
		return nil, fault.Field("snapshot", "it does not go with backup or target")
	}
	return m.findSnapshot(q)
}

func backupKey(target, id string, disks []int) string {
	return fmt.Sprintf("backup %s %s %v", target, id, disks)
}

func (m *Manager) findBackup(ctx context.Context, u users.User, q v1.FileSource) (*source, error) {
	// A helper knows its backup, so a request that names it exactly need not ask the target.
	if known := m.sourceOf(backupKey(q.Target, q.Backup, q.Disks)); known != nil && (q.VM == "" || m.Owners.MayRead(u, q.VM, known.backup)) {
		return known, nil
	}
	if q.VM != "" {
		own, err := m.Owners.FindBackup(ctx, u, q.VM, q.Target, q.Backup)
		if err != nil {
			return nil, err
		}
		q.Target, q.Backup = own.Target, own.ID
	}
	if q.Backup == "" {
		return nil, fault.Field("backup", "give the ID of a backup, or the name of a VM for its newest")
	}
	b, err := m.Targets.FindVM(ctx, q.Target, q.Backup)
	if err != nil {
		return nil, err
	}
	s := &source{key: backupKey(q.Target, b.ID, q.Disks), backup: b, about: v1.FileListing{Target: q.Target, Backup: b.ID, Made: b.Made}}
	var numbers []int
	for _, d := range b.Disks() {
		numbers = append(numbers, d.Number)
	}
	if numbers, err = choose(s, numbers, q.Disks); err != nil {
		return nil, err
	}
	s.open = func(context.Context) (*openDisks, error) { return m.openBackup(q.Target, b, numbers), nil }
	return s, nil
}

// openBackup does not wait for the target: each disk connects at its first read.
func (m *Manager) openBackup(target string, b *backup.Backup, numbers []int) *openDisks {
	o := &openDisks{defined: b.DefinedDisks()}
	for _, d := range b.Disks() {
		o.included = append(o.included, d.Number)
		if slices.Contains(numbers, d.Number) {
			definition := bundle.Disk{Backup: fmt.Sprintf("%s/%s/%d", target, b.ID, d.Number), Size: d.Size, Sector: int(d.Sector), ReadOnly: true}
			o.disks = append(o.disks, filevm.Disk{Disk: m.Node.Backends.OpenBackup(&definition), Number: d.Number})
		}
	}
	o.close = func() (err error) {
		for _, d := range o.disks {
			err = errors.Join(err, d.Close())
		}
		return err
	}
	return o
}

func (m *Manager) findSnapshot(q v1.FileSource) (*source, error) {
	vm, err := m.VMs.Resolve(q.VM)
	if err != nil {
		return nil, err
	}
	stored, err := m.VMs.Snapshots.Stored(vm.Name, q.Snapshot)
	if err != nil {
		return nil, err
	}
	made, err := m.Node.Snapshots.Made(vm.Name, stored)
	if err != nil {
		return nil, err
	}
	s := &source{
		key:   fmt.Sprintf("snapshot %s %s %s %d %v", vm.Key(), vm.Name, stored, made.UnixNano(), q.Disks),
		about: v1.FileListing{Snapshot: q.Snapshot, Made: made},
	}
	s.open = func(ctx context.Context) (*openDisks, error) { return m.openSnapshot(ctx, s, vm, stored, q.Disks) }
	return s, nil
}

func (m *Manager) openSnapshot(ctx context.Context, s *source, vm vmid.Ref, stored string, wanted []int) (*openDisks, error) {
	e, err := m.Node.Exports.ReadFiles(ctx, vm.Name, stored)
	if err != nil {
		return nil, err
	}
	o := &openDisks{close: e.Close}
	for _, d := range e.VM.Disks {
		o.defined = append(o.defined, d.Name())
	}
	for _, d := range e.Disks {
		o.included = append(o.included, d.Number)
	}
	numbers, err := choose(s, o.included, wanted)
	if !e.Made.Equal(s.about.Made) {
		err = errcode.Conflict.New("another snapshot has just taken the name "+s.about.Snapshot, "repeat the request")
	}
	if err != nil {
		return nil, errors.Join(err, e.Close())
	}
	for _, n := range numbers {
		d, _, err := e.OpenDisk(n)
		if err != nil {
			return nil, errors.Join(err, e.Close())
		}
		o.disks = append(o.disks, filevm.Disk{Disk: block.NewHandle(d, true, nil), Number: n})
	}
	return o, nil
}

// choose returns the numbers of the disks that a helper gets: the wanted ones, or else all.
func choose(s *source, all, wanted []int) ([]int, error) {
	for _, n := range wanted {
		if !slices.Contains(all, n) {
			return nil, fault.Field("disks", "the %s has no disk %d", s, n)
		}
	}
	if len(wanted) > 0 {
		all = wanted
	}
	switch {
	case len(all) == 0:
		return nil, errcode.Conflict.Errorf("the %s has no disks", s)
	case len(all) > filevm.MaxDisks:
		return nil, fault.Field("disks", "at most %d disks are read at once, and these are %d; name those that hold the files", filevm.MaxDisks, len(all))
	}
	return all, nil
}

// warnings names the disks that the source lacks.
func (o *openDisks) warnings() (all []string) {
	for number, name := range o.defined {
		if slices.Contains(o.included, number) {
			continue
		}
		all = append(all, fmt.Sprintf("not included: disk %d, %s", number, cmp.Or(name, "which is no volume, LUN or device")))
	}
	return all
}
