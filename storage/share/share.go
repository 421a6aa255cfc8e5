package share

import (
	"context"
	"errors"
	"time"
)

// The errors of an FS, in addition to fs.ErrNotExist, fs.ErrExist and fs.ErrPermission. Clients wrap them with details.
var (
	ErrNoSpace = errors.New("the share is full")
	ErrTooMany = errors.New("the folder has too many entries")
	// ErrMedium says that a working server fails to read or write a file, as after a bad sector.
	ErrMedium = errors.New("the server reports an I/O error")
	// ErrUnreachable says that the server cannot be reached, or has not answered. The operation may have taken effect.
	ErrUnreachable = errors.New("the server does not answer")
	// ErrRefused says that a setting of the server, or a password, keeps this client from the share.
	ErrRefused = errors.New("the server refuses the share")
)

// Info describes an entry of a folder.
type Info struct {
	Name     string // without its folder; text from the server
	Size     int64
	Modified time.Time
	Dir      bool
	Regular  bool // neither a folder, nor a link, nor a device
}

// FS is a folder on a server. Names are relative to it and valid by fs.ValidPath; "." is the folder itself.
// No symbolic link is followed.
//
// Any goroutine may use it. It connects when it is first used, and again after a failure. The server is
// untrusted: an operation ends with its context, and within Config.Timeout of the server's last answer. A
// change that has returned nil is durable.
type FS interface {
	Stat(ctx context.Context, name string) (Info, error)
	// ReadDir lists a folder in any order. With more than limit entries it returns that many, and ErrTooMany.
	ReadDir(ctx context.Context, dir string, limit int) ([]Info, error)
	// Open opens a regular file for reading.
	Open(ctx context.Context, name string) (File, error)
	// WriteFile makes a new file. It does not use data after it has returned.
	WriteFile(ctx context.Context, name string, data []byte) error
	// Rename replaces a file that has the new name. With exclusive it fails instead.
	Rename(ctx context.Context, from, to string, exclusive bool) error
	// Remove deletes a file, and RemoveDir deletes an empty folder.
	Remove(ctx context.Context, name string) error
	RemoveDir(ctx context.Context, dir string) error
	// MakeDir creates one folder. For "." it creates all missing folders of the path below the export or share.
	MakeDir(ctx context.Context, dir string) error
	// Space returns the size of the file system, and how many bytes this client can still use.
	Space(ctx context.Context) (total, free uint64, err error)
	// Close ends the connections. Operations in flight and later ones fail.
	Close()
}

// File is open for reading. It stays usable across a restart of the server.
type File interface {
	// ReadAt behaves like io.ReaderAt.ReadAt, but ends with ctx. Several calls may run at once.
	ReadAt(ctx context.Context, p []byte, offset int64) (int, error)
	// Info describes the file as it was when it was opened.
	Info() Info
	Close()
}
