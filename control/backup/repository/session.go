package repository

import (
	"context"
	"crypto/cipher"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringo/control/backup"
	"ringo/internal/wait"
)

// graceTime is how long a canceled session may still write, to save how far it is.
const graceTime = 10 * time.Second

// unusable are the flags of the packs that a new backup must not use.
const unusable = packDamaged | packArchived | packCondemned

// session implements backup.Session. Each Start begins a run.
type session struct {
	*namespace // the VM's home
	vm         backup.Subject
	ctx        context.Context
	writing    context.Context // it outlasts ctx by graceTime
	stop       func()
	note       func(format string, args ...any)
	sums       cipher.AEAD // GMAC as a keyed hash of chunks; its values are never stored unencrypted

	newest, partial *backup.Backup // as last returned, or started
	partialNames    []string       // the documents that the next Save or Commit replaces

	packer    *packer
	usable    *inventory
	resumable bool
	inherited time.Time // until when the packs of earlier runs that it uses are known to be locked
	saves     uint32
	saved     time.Time
	noted     bool
}

// Begin implements backup.Destination.
func (r *Repository) Begin(ctx context.Context, vm backup.Subject, note func(string, ...any)) (backup.Session, error) {
	name, err := r.Home(ctx, vm)
	if err != nil {
		return nil, err
	}
	n, err := r.namespace(name)
	if err == nil {
		err = r.repairLabel(ctx, note)
	}
	if err == nil {
		err = n.checkRoom(ctx)
	}
	if err != nil {
		return nil, err
	}
	writing, cancel := context.WithCancel(context.WithoutCancel(ctx))
	unwatch := context.AfterFunc(ctx, func() {
		wait.Sleep(writing, graceTime)
		cancel()
	})
	return &session{namespace: n, vm: vm, ctx: ctx, writing: writing, stop: func() {
		unwatch()
		cancel()
	}, note: note, sums: r.key.gcm(nil, "sum "+name)}, nil
}

func (n *namespace) checkRoom(ctx context.Context) error {
	d, err := n.documents(ctx)
	if err == nil && d.isFull() {
		return fmt.Errorf("%s has %d backups, which is the limit; prune some, or let its job keep fewer", n.name, len(d.with(manifestSuffix)))
	}
	return err
}

func (s *session) Name() string { return s.name }

func (s *session) Close() {
	s.stop()
	if s.packer != nil {
		_ = s.packer.wait()
	}
}

func (s *session) Newest(origin string) (*backup.Backup, error) {
	d, err := s.documents(s.ctx)
	if err == nil {
		s.newest, err = s.newestOf(s.ctx, d, func(b *backup.Backup) bool { return b.Origin == origin && s.vm.Owns(b) })
	}
	return s.newest, err
}

// newestOf returns the newest complete backup that is wanted, or nil. A backup dated in the future is returned only
// if there is no other.
func (n *namespace) newestOf(ctx context.Context, d documents, wanted func(*backup.Backup) bool) (newest *backup.Backup, _ error) {
	names := d.committed()
	if i := slices.IndexFunc(names, isAhead); i >= 0 {
		names = slices.Concat(names[i:], names[:i])
	}
	for _, name := range slices.Backward(names) {
		if newest != nil && (isAhead(name) || name < newest.Made.UTC().Format(timeFormat)) {
			break
		}
		switch b, err := n.manifest(ctx, d, name); {
		case errors.Is(err, backup.ErrDamaged):
		case err != nil:
			return nil, err
		case wanted(b) && (newest == nil || b.Made.After(newest.Made)):
			newest = b
		}
	}
	return newest, nil
}

func isAhead(manifest string) bool {
	made, _ := time.Parse(timeFormat, manifest[:len(timeFormat)]) // else it stays zero
	return backup.IsAhead(made)
}

func (s *session) Partial(origin string) (*backup.Backup, error) {
	d, err := s.documents(s.ctx)
	if err != nil {
		return nil, err
	}
	all, err := s.partials(s.ctx, d)
	maps.DeleteFunc(all, func(_ string, b *backup.Backup) bool { return b.Origin != origin || !s.vm.Owns(b) })
	s.partial, s.partialNames = latest(all), slices.Sorted(maps.Keys(all))
	return s.partial, err
}

func (s *session) DropPartial() error {
	for ; len(s.partialNames) > 0; s.partialNames = s.partialNames[1:] {
		if err := s.dropDocument(s.writing, s.partialNames[0]); err != nil {
			return err
		}
	}
	return nil
}

// Check accepts any base, since a backup reads again just the regions whose packs it cannot use.
func (s *session) Check(b *backup.Backup) error {
	if !b.IsPartial() {
		return nil
	}
	v, err := s.survey(s.ctx)
	if err != nil {
		return err
	}
	return s.check(s.ctx, v, b, unusable)
}

// Start saves a checkpoint before it lists or writes any packs. From then on, a prune spares the packs that this
// run writes, and the packs that it has found usable.
func (s *session) Start(b *backup.Backup, o backup.StartOptions) error {
	if s.packer != nil {
		_ = s.packer.wait()
	}
	if b.VMName() != s.name {
		if err := s.linkFrom(s.ctx, b.VMName()); err != nil {
			return err
		}
	}
	s.inherited = time.Time{}
	fresh := b != s.partial
	if fresh {
		s.inherit(b, o.Reuse)
	}
	s.packer, s.usable = newPacker(s.writing, s.namespace, lockEnd(s.store)), nil
	s.partial, s.resumable, s.noted = b, o.Resumable, false
	if err := s.Save(); err != nil {
		return err
	}
	d, err := s.documents(s.ctx)
	if err != nil {
		return err
	}
	// If a prune removed the base before this checkpoint existed, it may delete the base's packs without
	// condemning them first. Reuse none of them.
	if fresh && s.newest != nil && !d.has(manifestOf(s.newest.ID)) {
		s.noteDamage(fmt.Errorf("backup %s was removed meanwhile", s.newest.ID))
		s.usable = new(inventory)
		return nil
	}
	s.usable, err = s.surveyOf(s.ctx, d)
	return err
}

// inherit gives each disk that is read in full the index of an earlier backup, to share chunks with it. That
// may be one that was interrupted and cannot be completed.
func (s *session) inherit(b *backup.Backup, reuse bool) {
	from := s.newest
	if from != nil {
		s.inherited = from.LockedUntil
	}
	if s.partial != nil && (from == nil || s.partial.Made.After(from.Made)) {
		from, s.inherited = s.partial, time.Time{}
	}
	for i := range b.VM.Disks {
		if d := &b.VM.Disks[i]; reuse && !d.Incremental && from != nil && from.DiskOf(d.Source) != nil {
			copy(d.Index, from.DiskOf(d.Source).Index)
		}
	}
}

func (s *session) Save() error {
	b, vm := *s.partial, *s.partial.VM
	b.VM = &vm
	if !s.resumable {
		vm.Snapshot.Name = ""
	}
	text, err := b.Encode()
	if err != nil {
		return err
	}
	s.saves++
	name := fmt.Sprintf("%x-%08x%s", s.packer.next.run, s.saves, partialSuffix)
	if err = s.putDocument(s.writing, name, text, time.Time{}); err == nil {
		err = s.DropPartial()
	}
	s.partialNames, s.saved = append(s.partialNames, name), time.Now()
	return err
}

// noteDamage tells the user of the first pack that a run cannot use.
func (s *session) noteDamage(err error) {
	if !s.noted {
		s.note("%v; what is affected is read again", err)
	}
	s.noted = true
}
