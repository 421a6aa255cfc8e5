package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
)

// keptSuffix is the suffix of an empty file beside a manifest. The file protects the backup from pruning.
const keptSuffix = ".kept"

// ErrKept is returned for an attempt to delete a backup that is marked as kept.
var ErrKept = errors.New("is kept")

// KeptError returns an error that wraps ErrKept and says how to release the backup.
func KeptError(id string) error {
	return errcode.WithRemedy(fmt.Errorf("backup %s %w", id, ErrKept), remedy.ReleaseBackup.For(id))
}

func keptFileOf(manifest string) string {
	return strings.TrimSuffix(manifest, manifestSuffix) + keptSuffix
}

// Keep protects a backup from pruning and deletion. If kept is false, it removes the protection.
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
