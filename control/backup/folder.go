package backup

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
)

// Version is the format's version.
const Version = 1

const (
	labelFile  = "ringo-backup.json"
	lockFile   = "lock"
	chunksDir  = "chunks"
	backupsDir = "backups"
)

// Errors that callers tell apart.
var (
	ErrNotFound = errors.New("there is no such backup")
	ErrDamaged  = errors.New("damaged")
)

// Access is the purpose for which a folder is opened.
type Access int

// Any number of commands read and add at once. One that removes is alone.
const (
	Read Access = iota
	Add         // it makes the folder if there is none
	Remove
)

// label is the content of labelFile.
type label struct {
	Version int    `json:"version"`
	Owner   string `json:"owner"`
}

func newLabel() []byte {
	text, _ := json.Marshal(label{Version, strings.ToLower(rand.Text()[:4])}) // it cannot fail
	return append(text, '\n')
}

var ownerText = lazyregexp.New(`^[a-z0-9]{4}$`)

// Folder is an open backup folder. Any goroutine may use it.
type Folder struct {
	path    string
	files   files
	label   label
	chunks  *chunks
	waiting func()
	unlock  func()
}

// Open opens and locks a folder. waiting is called whenever another command has to end first.
func Open(ctx context.Context, path string, a Access, waiting func()) (*Folder, error) {
	f := newFolder(path, osFiles(path))
	f.waiting = waiting
	_, err := f.files.Size(labelFile)
	if errors.Is(err, fs.ErrNotExist) {
		if a != Add {
			return nil, fmt.Errorf("%s is not a backup folder: it has no %s", path, labelFile)
		}
		err = f.create(ctx)
	}
	if err == nil {
		err = f.readLabel()
	}
	if err == nil {
		f.unlock, err = lock(ctx, filepath.Join(path, lockFile), a == Remove, waiting)
	}
	if err != nil {
		return nil, err
	}
	return f, nil
}

func newFolder(path string, files files) *Folder {
	return &Folder{path: path, files: files, chunks: newChunks(files), unlock: func() {}}
}

// create labels an empty directory, unless another command does so first.
func (f *Folder) create(ctx context.Context) error {
	if err := os.MkdirAll(f.path, 0o700); err != nil {
		return err
	}
	names, err := f.files.List(".")
	if err != nil || slices.Contains(names, labelFile) {
		return err
	}
	for _, name := range names {
		if name != lockFile && name != "lost+found" && name != "System Volume Information" && !strings.HasSuffix(name, tempSuffix) && !strings.ContainsAny(name[:1], ".$") {
			return fmt.Errorf("%s is not a backup folder, and has other files such as %s; name an empty or a new folder", f.path, name)
		}
	}
	unlock, err := lock(ctx, filepath.Join(f.path, ".create"), true, nil)
	if err != nil {
		return err
	}
	defer unlock()
	if _, err := f.files.Size(labelFile); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := replace(f.files, labelFile, newLabel()); err != nil {
		return err
	}
	return f.files.SyncDir(".")
}

func (f *Folder) readLabel() error {
	text, err := f.files.Read(labelFile)
	if err != nil {
		return err
	}
	err = json.Unmarshal(text, &f.label)
	name := filepath.Join(f.path, labelFile)
	switch {
	case f.label.Version > Version:
		return fmt.Errorf("%s: the folder has format %d, and this ringoctl knows %d; take a newer one", name, f.label.Version, Version)
	case err != nil || f.label.Version < 1 || !ownerText.MatchString(f.label.Owner):
		return fmt.Errorf(`%s is %w; expected {"version":1,"owner":"abcd"}, with any four small letters`, name, ErrDamaged)
	}
	return nil
}

// Close unlocks the folder.
func (f *Folder) Close() { f.unlock() }

// Owner returns the folder's ID on the nodes. It is part of the names of its snapshots.
func (f *Folder) Owner() string { return f.label.Owner }

// Lock keeps other commands from adding backups of a name, until unlock is called.
func (f *Folder) Lock(ctx context.Context, name string) (unlock func(), err error) {
	dir, err := dirOf(name)
	if err == nil {
		err = f.files.MakeDir(dir)
	}
	if err != nil {
		return nil, err
	}
	return lock(ctx, filepath.Join(f.path, filepath.FromSlash(dir), lockFile), true, f.waiting)
}

// list lists a directory, which may not exist yet. It omits the files that file managers add.
func (f *Folder) list(dir string) ([]string, error) {
	names, err := f.files.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return slices.DeleteFunc(names, func(n string) bool {
		if strings.EqualFold(n, "Thumbs.db") || strings.EqualFold(n, "desktop.ini") {
			_, err := f.files.Read(path.Join(dir, n))
			return err == nil || errors.Is(err, limits.ErrTooLarge) // else it is the directory of a VM
		}
		return n[0] == '.' || n == "@eaDir" // a Synology NAS keeps its index there
	}), err
}
