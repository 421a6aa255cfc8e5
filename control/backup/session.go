package backup

import (
	"context"
	"slices"
	"time"
)

// saveTime is between two saves of a partial backup.
const saveTime = 30 * time.Second

// folderSession is the Session of a Folder. It holds the lock of its name.
type folderSession struct {
	ctx     context.Context
	folder  *Folder
	name    string
	unlock  func()
	partial *Backup // nil if the current backup cannot be resumed
}

// Begin implements Destination.
func (f *Folder) Begin(ctx context.Context, name string, _ func(string, ...any)) (Session, error) {
	unlock, err := f.Lock(ctx, name)
	if err != nil {
		return nil, err
	}
	return &folderSession{ctx: ctx, folder: f, name: name, unlock: unlock}, nil
}

func (s *folderSession) Close()                 { s.unlock() }
func (s *folderSession) DropPartial() error     { return s.folder.DropPartial(s.name) }
func (s *folderSession) Check(b *Backup) error  { return s.folder.Check(s.ctx, b) }
func (s *folderSession) Commit(b *Backup) error { return s.folder.Commit(b) }

func (s *folderSession) Newest(origin string) (*Backup, error) {
	all, _, err := s.folder.List(s.name)
	all = slices.DeleteFunc(all, func(b *Backup) bool { return b.VM == nil || b.Name != s.name || b.Origin != origin })
	if len(all) == 0 {
		return nil, err
	}
	return all[len(all)-1], err
}

func (s *folderSession) Partial(origin string) (*Backup, error) {
	b, err := s.folder.Partial(s.name)
	if b == nil || b.Origin != origin {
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
