package storage

import (
	"context"
	"io"

	"ringo/storage/block"
	"ringo/storage/clusterpool"
	"ringo/storage/pool"
)

// LogVolume is the name of the volume that has the cluster's log, in one of the node's own pools.
const LogVolume = "cluster-log"

// Store has the volumes of a pool: one of this node's own, or a cluster pool. pool.Pool describes the
// methods.
type Store interface {
	Sector() uint32
	Space() (all, free uint64)
	Volumes() []pool.Info
	// WithPrefix and Stat return some of Volumes. They take no time for the others.
	WithPrefix(prefix string) []pool.Info
	Stat(name string) (v pool.Info, ok bool)
	// Has reports whether a volume exists. Unlike Volumes it waits for no disk.
	Has(name string) bool
	// SizeOf returns the size of a volume that Has finds, or 0. It waits for no disk either.
	SizeOf(name string) uint64
	Volume(name string) (block.Disk, error)
	OpenResting(name string) (block.Disk, error)
	Thick(ctx context.Context, name string, size uint64) (block.Disk, error)

	Create(name string, size uint64) error
	Import(name string, size uint64, r io.Reader) error
	ImportAmended(name string, size uint64, r io.Reader, amend pool.Amend) error
	ImportTrimmed(name string, size uint64, r io.Reader, keep func() (uint64, error)) error
	Stage(name string, size uint64, r io.Reader, use func(block.Disk) error) error
	Keep(name string, size uint64, fill func(block.Disk) error) error
	Copy(from, to string, o pool.CopyOptions) error
	ResizeKeeping(name string, size uint64) error
	RenameWithSnapshots(name, next string) error

	Capture(list ...pool.Pair) (Capture, error)
	Revert(list ...pool.Pair) error
	Compare(base, name string) (*pool.Changes, error)

	Delete(name string) error
	MoveToTrash(name string) error
	Trash() []pool.Trashed
	Restore(id, name string) error
}

// Capture is a snapshot that is not stable yet; see pool.Capture.
type Capture interface {
	Commit() error
	Drop()
}

// NamedStore is a pool that can be used. Stores of one pool are equal.
type NamedStore struct {
	Name string
	Store
}

type localStore struct{ *pool.Pool }

func (s localStore) Stat(name string) (pool.Info, bool) {
	if all := s.WithPrefix(name); len(all) > 0 && all[0].Name == name {
		return all[0], true
	}
	return pool.Info{}, false
}

func (s localStore) Volume(name string) (block.Disk, error) {
	d, err := s.Pool.Volume(name)
	if err != nil {
		return nil, err
	}
	return d, nil
}

func (s localStore) Thick(ctx context.Context, name string, size uint64) (block.Disk, error) {
	d, err := s.Pool.Thick(ctx, name, size)
	if err != nil {
		return nil, err
	}
	return d, nil
}

func (s localStore) Capture(list ...pool.Pair) (Capture, error) {
	c, err := s.Pool.Capture(list...)
	if err != nil {
		return nil, err
	}
	return c, nil
}

type clusterStore struct{ *clusterpool.Pool }

func (s clusterStore) Has(name string) bool {
	_, _, err := s.Find(name)
	return err == nil
}

func (s clusterStore) SizeOf(name string) uint64 {
	v, _ := s.Stat(name)
	return v.Size
}

func (s clusterStore) Capture(list ...pool.Pair) (Capture, error) {
	c, err := s.Pool.Capture(list...)
	if err != nil {
		return nil, err
	}
	return c, nil
}
