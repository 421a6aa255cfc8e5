package emulator

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"ringo/storage/file"
	"ringo/storage/pool"
)

// format makes an empty pool on a disk.
func format(f *os.File) error { return pool.Create(file.New(f, poolSize), 0) }

// seeded returns the name of the marker file that Seed writes when it is done.
func (d *Disks) seeded() string { return d.Pool + ".seeded" }

// forgetSeed removes Seed's marker file if the pool does not exist, so that
// Seed fills the new pool.
func (d *Disks) forgetSeed() error {
	if isThere(d.Pool) {
		return nil
	}
	if err := os.Remove(d.seeded()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Seed copies the first disk to a volume of the pool. It does so only once, so
// that a volume which the user has deleted does not come back.
func (d *Disks) Seed(volume string) error {
	if isThere(d.seeded()) {
		return nil
	}
	if err := d.importFirst(volume); err != nil {
		return fmt.Errorf("the volume %s cannot be made in %s: %w", volume, d.Pool, err)
	}
	return os.WriteFile(d.seeded(), nil, 0o600)
}

func (d *Disks) importFirst(volume string) error {
	first, err := os.Open(d.First)
	if err != nil {
		return err
	}
	defer first.Close()
	info, err := first.Stat()
	if err != nil {
		return err
	}
	f, err := os.OpenFile(d.Pool, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	p, err := pool.Open(file.New(f, poolSize))
	if err != nil {
		return err
	}
	if !p.Has(volume) {
		err = p.Import(volume, uint64(info.Size()), first)
	}
	return errors.Join(err, p.Close())
}
