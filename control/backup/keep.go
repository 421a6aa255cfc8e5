package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"ringo/internal/shell"
)

// keptSuffix ends the name of an empty file beside the manifest of a backup that no prune removes.
const keptSuffix = ".kept"

// ErrKept is the error for the deletion of a backup that is kept.
var ErrKept = errors.New("is kept")

// KeptError is ErrKept for an ID.
func KeptError(id string) error {
	return fmt.Errorf("backup %s %w; ringoctl backup keep --release %s ends that", id, ErrKept, shell.Quote(id))
}

func keptFileOf(manifest string) string {
	return strings.TrimSuffix(manifest, manifestSuffix) + keptSuffix
}

// Keep exempts the backup with an ID from pruning and deletion, or ends that.
func (f *Folder) Keep(id string, kept bool) error {
	b, err := f.Find(id)
	if err != nil {
		return err
	}
	mark := keptFileOf(fileOf(b.ID))
	if kept {
		err = replace(f.files, mark, nil)
	} else if err = f.files.Remove(mark); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return f.files.SyncDir(path.Dir(mark))
}
