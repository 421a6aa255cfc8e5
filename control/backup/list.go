package backup

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
)

// Unreadable is a manifest that cannot be read.
type Unreadable struct {
	ID   string
	Err  error
	Kept bool
}

// List returns the complete backups of the given names, or of all names. They are sorted by name, and then oldest
// first.
func (f *Folder) List(names ...string) (all []*Backup, bad []Unreadable, err error) {
	if len(names) == 0 {
		if names, err = f.list(backupsDir); err != nil {
			return nil, nil, err
		}
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		dir, err := dirOf(name)
		if err != nil {
			return nil, nil, err
		}
		files, err := f.list(dir)
		if err != nil {
			return nil, nil, err
		}
		slices.Sort(files)
		for _, file := range files {
			if file = path.Join(dir, file); !strings.HasSuffix(file, manifestSuffix) {
				continue
			}
			_, kept := slices.BinarySearch(files, path.Base(keptFileOf(file)))
			if b, err := f.read(file); err != nil {
				bad = append(bad, Unreadable{idOf(file), err, kept})
			} else {
				b.Kept = kept
				f.readNotes(b, files)
				all = append(all, b)
			}
		}
	}
	Sort(all)
	return all, bad, nil
}

// Sort orders backups by name, and then the oldest first.
func Sort(all []*Backup) {
	slices.SortStableFunc(all, func(a, b *Backup) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), a.Made.Compare(b.Made), cmp.Compare(a.ID, b.ID))
	})
}

// Find returns a backup by its ID, or the newest backup of a VM if id is only a name.
func (f *Folder) Find(id string) (*Backup, error) {
	name, _, exact := strings.Cut(id, "/")
	all, bad, err := f.List(name)
	if err != nil {
		return nil, err
	}
	if !exact {
		// The VM may have been renamed since. A directory that cannot be listed must not prevent a restore from another.
		if everything, _, err := f.List(); err == nil {
			all = everything
		}
	}
	return Pick(id, all, bad, f.path)
}

// NotFoundError returns the error that the folder or URL place has no backup with some ID or name. It matches
// ErrNotFound.
func NotFoundError(id, place string) error {
	return errcode.WithRemedy(fmt.Errorf("%w: %q", ErrNotFound, id), remedy.ListBackupsAt.For(place))
}

// Pick selects a backup as Find does, from the result of listing one name. place is the folder or URL, for error
// messages.
func Pick(id string, all []*Backup, bad []Unreadable, place string) (*Backup, error) {
	name, _, exact := strings.Cut(id, "/")
	if i := slices.IndexFunc(all, func(b *Backup) bool { return b.ID == id }); i >= 0 {
		return all[i], nil
	}
	if !exact {
		return Newest(name, Named(all, name), bad, place)
	}
	if i := slices.IndexFunc(bad, func(u Unreadable) bool { return u.ID == id }); i >= 0 {
		return nil, bad[i].refusal()
	}
	return nil, NotFoundError(id, place)
}

func (u Unreadable) refusal() error {
	return fmt.Errorf("backup %s: %w; name another one", u.ID, u.Err)
}

// Newest returns the last of a VM's backups, which are in the order of time. It fails if another one may be newer.
func Newest(name string, all []*Backup, bad []Unreadable, place string) (*Backup, error) {
	for _, u := range bad {
		if len(all) == 0 || path.Base(u.ID) > path.Base(all[len(all)-1].ID) {
			return nil, u.refusal()
		}
	}
	if len(all) == 0 {
		return nil, NotFoundError(name, place)
	}
	last := all[len(all)-1]
	if i := slices.IndexFunc(all, func(b *Backup) bool { return b.Origin != last.Origin }); i >= 0 {
		return nil, fmt.Errorf("there are backups of %s from %s and from %s; name one, such as %s", name, all[i].Origin, last.Origin, last.ID)
	}
	if i := slices.IndexFunc(all, func(b *Backup) bool { return IsAhead(b.Made) }); i > 0 {
		return nil, fmt.Errorf("by this clock, backup %s is from the future, so it is not known which is the newest; name one, such as %s", last.ID, all[i-1].ID)
	}
	return last, nil
}
