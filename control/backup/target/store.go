package target

import (
	"context"
	"errors"
	"time"
)

// Errors that callers tell apart.
var (
	ErrNotFound = errors.New("there is no such object")
	ErrExists   = errors.New("the object exists already")
	ErrLocked   = errors.New("the object is locked")
	ErrArchived = errors.New("the object is in an archive storage class")
	// ErrUnreadable means that the target works but cannot read an object, for example because of a bad sector or
	// a checksum error.
	ErrUnreadable = errors.New("the target cannot read it")
)

// TempSuffix ends the name of what an interrupted Put has left. List reports such objects, and deleting
// one is always safe.
const TempSuffix = ".tmp"

// MaxDirectory is the number of entries per directory that every Store can list.
const MaxDirectory = 1 << 15

// Object is an entry of a listing.
type Object struct {
	Name string
	Size int64 // of its oldest version
	// Archived means that Get will fail with ErrArchived, unless the object has just been restored from the
	// archive.
	Archived bool
}

// PutOptions modify a Put.
type PutOptions struct {
	// Exclusive makes Put fail with ErrExists if the object exists. On some servers, several simultaneous
	// exclusive writes can all succeed.
	Exclusive bool
	// LockUntil is when the object's compliance lock ends; zero for none.
	LockUntil time.Time
}

// Store is a set of objects with slash-separated names. Any goroutine may use it. An operation that has
// returned nil is durable, and visible to all clients; one that has failed may still take effect.
//
// In a bucket with versions, an object exists for as long as it has a version, even behind a delete marker.
type Store interface {
	// Put stores a whole object atomically. It does not use data after it has returned.
	Put(ctx context.Context, name string, data []byte, o PutOptions) error
	// Get reads from an offset on. It returns less than len(p) only at the object's end. The version "" is
	// the current one.
	Get(ctx context.Context, name, version string, offset int64, p []byte) (int, error)
	// Versions returns the oldest few versions of an object, the oldest first; none if the store keeps none.
	Versions(ctx context.Context, name string) ([]string, error)
	// List calls f, in any order, for each object below a directory that exists during the whole call. The
	// root is "". f must not use the store.
	List(ctx context.Context, dir string, f func(Object) error) error
	// Delete removes an object with all its versions. A missing one is no error.
	Delete(ctx context.Context, name string) error
	// Extend makes the lock of an object's oldest version last until a time at least.
	Extend(ctx context.Context, name string, until time.Time) error
	// Lock is how long backups are to be locked; 0 for not at all.
	Lock() time.Duration
	// String returns the URL or the path, which has no secret.
	String() string
	// Close ends the connections.
	Close()
}
