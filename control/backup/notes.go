package backup

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
)

// notesSuffix is the suffix of a file beside a manifest. Its text replaces the manifest's notes, so that a change of the
// notes cannot harm the backup.
const notesSuffix = ".notes"

// UnreadableNotes stands in for notes that are damaged. Their backup can still be restored.
const UnreadableNotes = "(the notes cannot be read)"

// CheckNotes fails for a text that cannot be the notes of a backup.
func CheckNotes(text string) error {
	if err := bundle.CheckBackupNotes(text); err != nil {
		return errcode.Invalid.Errorf("notes: %v", err)
	}
	return nil
}

// StoredNotes returns notes that were read from a folder or a target, where anybody may have put any bytes.
func StoredNotes(text string) string {
	if bundle.CheckBackupNotes(text) != nil {
		return UnreadableNotes
	}
	return text
}

func notesFileOf(manifest string) string {
	return strings.TrimSuffix(manifest, manifestSuffix) + notesSuffix
}

// SetNotes replaces the notes of a backup.
func (f *Folder) SetNotes(id, text string) error {
	if err := CheckNotes(text); err != nil {
		return err
	}
	b, err := f.Find(id)
	if err != nil {
		return err
	}
	file := notesFileOf(fileOf(b.ID))
	if err := replace(f.files, file, []byte(text)); err != nil {
		return err
	}
	return f.files.SyncDir(path.Dir(file))
}

// readNotes gives a backup its changed notes, if the sorted names of its directory have some.
func (f *Folder) readNotes(b *Backup, names []string) {
	file := notesFileOf(fileOf(b.ID))
	if _, changed := slices.BinarySearch(names, path.Base(file)); !changed {
		return
	}
	text, err := f.files.Read(file)
	b.Notes = StoredNotes(string(text))
	if err != nil {
		b.Notes = UnreadableNotes
	}
}

// removeOrphanedNotes deletes the notes of backups that are gone. Release 0.4 leaves them when it prunes.
func (f *Folder) removeOrphanedNotes() error {
	dirs, err := f.list(backupsDir)
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		names, err := f.list(path.Join(backupsDir, dir))
		if err != nil {
			return err
		}
		for _, name := range names {
			stem, isNotes := strings.CutSuffix(name, notesSuffix)
			if !isNotes || slices.Contains(names, stem+manifestSuffix) {
				continue
			}
			if err := f.files.Remove(path.Join(backupsDir, dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	return nil
}
