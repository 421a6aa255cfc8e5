package storage

import (
	"context"

	"ringo/api/bundle"
	"ringo/storage/block"
)

// BackupReader reads a disk of a backup.
type BackupReader = remoteReader

// BackupOpener opens the backup that a disk's definition names.
type BackupOpener func(ctx context.Context, d bundle.Disk) (BackupReader, error)

// OpenBackup returns a disk of a backup. It connects to the target at its first read.
func (s *Backends) OpenBackup(d *bundle.Disk) *block.Handle {
	k := newBackupDisk(*d, s.openBackup)
	return block.NewHandle(k, true, k.Close)
}

func newBackupDisk(d bundle.Disk, open BackupOpener) *remoteDisk {
	return newRemoteDisk(d.Source(), d.Size, uint32(d.Sector), func(ctx context.Context) (remoteReader, error) { return open(ctx, d) })
}
