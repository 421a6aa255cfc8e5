package backup

import (
	"context"
	"errors"

	"ringo/api/v1"
)

// ErrSnapshotGone is the error of Source.Open if the snapshot to resume does not exist.
var ErrSnapshotGone = errors.New("its snapshot is gone")

// WriteFunc takes a range of a disk: zeroes from an offset on, and data behind them.
type WriteFunc = func(at, zeroes uint64, data []byte) error

// ReadFunc passes a disk to write in ascending order, from an offset on: all of it, or its changes since the
// base. It stops at an error of write, and returns or wraps that.
type ReadFunc = func(from uint64, changes bool, write WriteFunc) error

// Source is a VM on the node that has it. An Engine makes one call at a time.
type Source interface {
	// Open begins an export, and Close ends it.
	Open(ctx context.Context, n v1.NewExport) (v1.Export, error)
	Close(ctx context.Context, export string) error
	// Read is the ReadFunc of a disk. It is called many times for one disk, and mostly stopped early.
	Read(ctx context.Context, export string, d v1.ExportDisk, from uint64, changes bool, write WriteFunc) error
	// Snapshots returns the names of the VM's snapshots.
	Snapshots(ctx context.Context) ([]string, error)
	DeleteSnapshot(ctx context.Context, name string) error
}

// Destination is a Folder, or a repository of format 2.
type Destination interface {
	// Owner is the destination's ID on the nodes. It is part of the names of its snapshots.
	Owner() string
	// Begin opens a session for the backups of a VM. It ends with ctx. note takes remarks for the user.
	Begin(ctx context.Context, vm Subject, note func(format string, args ...any)) (Session, error)
}

// Session adds backups of one VM, one after the other.
type Session interface {
	// Name is the name under which the backups are filed.
	Name() string
	// Newest returns the last complete backup of the VM from an origin, and Partial its interrupted one; or nil.
	Newest(origin string) (*Backup, error)
	Partial(origin string) (*Backup, error)
	DropPartial() error
	// Check fails with ErrDamaged if a backup cannot be continued, or be a base.
	Check(b *Backup) error
	// Start begins or continues the backup of a VM, and saves it as the partial one.
	Start(b *Backup, o StartOptions) error
	// CopyDisk completes a disk of that backup. After an error, the disk says how far it is.
	CopyDisk(d *Disk, read ReadFunc) error
	// Save updates the partial backup. It works for a moment after the session's context has ended.
	Save() error
	// Commit adds a complete backup, and sets its ID. One of settings needs no Start.
	Commit(b *Backup) error
	Close()
}

// StartOptions modify Session.Start.
type StartOptions struct {
	// Resumable says that a later export can have the same instant.
	Resumable bool
	// Reuse lets the disks that are read in full share unchanged data with earlier backups.
	Reuse bool
}

// AddSettings adds a backup of settings to a destination, and sets its ID.
func AddSettings(ctx context.Context, to Destination, b *Backup) error {
	s, err := to.Begin(ctx, b.Subject(), func(string, ...any) {})
	if err != nil {
		return err
	}
	defer s.Close()
	return s.Commit(b)
}
