package backup

import (
	"context"
	"slices"
	"time"
)

// saveTime is between two saves of a partial backup.
const saveTime = 30 * time.Second

// folderSession is the Session of a Folder. It holds the lock of the VM's present name, and files backups under that.
// All names share their chunks, so a base may lie under a former name.
type folderSession struct {
	ctx     context.Context
	folder  *Folder
	vm      Subject
	unlock  func()
	partial *Backup // nil if the current backup cannot be resumed
}

// Begin implements Destination.
func (f *Folder) Begin(ctx context.Context, vm Subject, _ func(string, ...any)) (Session, error) {
	unlock, err := f.Lock(ctx, vm.Name)
	if err != nil {
		return nil, err
	}
	return &folderSession{ctx: ctx, folder: f, vm: vm, unlock: unlock}, nil
}

func (s *folderSession) Name() string          { return s.vm.Name }
func (s *folderSession) Close()                { s.unlock() }
func (s *folderSession) DropPartial() error    { return s.folder.DropPartial(s.vm.Name) }
func (s *folderSession) Check(b *Backup) error { return s.folder.Check(s.ctx, b) }

// Commit also drops what an interrupted backup of the VM has left under a former name, since nothing would complete it.
func (s *folderSession) Commit(b *Backup) error {
	if err := s.folder.Commit(b); err != nil {
		return err
	}
	for _, name := range s.vm.FormerNames {
		if old, _ := s.folder.Partial(name); old != nil && old.Origin == b.Origin && s.vm.Owns(old) {
			_ = s.folder.DropPartial(name) // else the next backup does
		}
	}
	return nil
}

func (s *folderSession) Newest(origin string) (*Backup, error) {
	all, _, err := s.folder.List(s.vm.Names()...)
	all = slices.DeleteFunc(ByTime(all), func(b *Backup) bool { return !s.vm.Owns(b) || b.Origin != origin })
	if len(all) == 0 {
		return nil, err
	}
	return all[len(all)-1], err
}

func (s *folderSession) Partial(origin string) (*Backup, error) {
	b, err := s.folder.Partial(s.vm.Name)
	if b == nil || !s.vm.Owns(b) || b.Origin != origin {
		return nil, err
	}
	return b, nil
}

func (s *folderSession) Start(b *Backup, o StartOptions) error {
	s.partial = nil
	if o.Resumable {
		s.partial = b
	}
	return s.Save()
}

func (s *folderSession) Save() error {
	if s.partial == nil {
		return nil
	}
	return s.folder.SavePartial(s.partial)
}

func (s *folderSession) CopyDisk(d *Disk, read ReadFunc) error {
	w, saved := s.folder.Writer(d), time.Now()
	err := read(d.Done, d.Incremental, func(at, zeroes uint64, data []byte) error {
		if err := w.Write(at, zeroes, data); err != nil || time.Since(saved) < saveTime {
			return err
		}
		saved = time.Now()
		if err := w.Sync(); err != nil {
			return err
		}
		return s.Save()
	})
	if err != nil {
		_ = w.Sync() // else the disk stays as it was last
		return err
	}
	return w.Finish()
}
