package lun

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"ringo/storage/block"
	"ringo/storage/nfs"
	"ringo/storage/nfs/proto"
	"ringo/storage/share"
)

// A LUN's size is rounded down to a multiple of sizeUnit.
const sizeUnit = 1 << 20

// Create creates a LUN, or grows an existing one. With size 0, a new LUN gets all free space of the share, up to the
// largest file that the server allows. made reports whether the LUN is new.
func Create(ctx context.Context, c Config, size uint64) (made bool, err error) {
	m, err := c.server().Mount(ctx, nfs.Version4)
	if err != nil {
		return false, err
	}
	defer m.Close()
	_, _, err = m.Walk(ctx, dirName(c.Number))
	return errors.Is(err, fs.ErrNotExist), patiently(ctx, func() error { return create(ctx, m, c.Number, size) })
}

// Delete removes a LUN with its content.
func Delete(ctx context.Context, c Config) error {
	m, err := c.server().Mount(ctx, nfs.Version4)
	if err != nil {
		return err
	}
	defer m.Close()
	d := directory{Mount: m}
	folder, _, err := m.Walk(ctx, ".")
	if err == nil {
		d.dir, _, err = m.Lookup(ctx, folder, dirName(c.Number))
	}
	if err != nil {
		return err
	}
	entries, err := d.list(ctx)
	for _, e := range entries {
		err = errors.Join(err, d.remove(ctx, e.Name))
	}
	return errors.Join(err, m.Remove(ctx, folder, dirName(c.Number), proto.Directory))
}

// create builds a LUN's folder. It can be repeated after an interruption at any step, and creates the id file last.
func create(ctx context.Context, m *nfs.Mount, number uint16, size uint64) error {
	if err := m.MakeFolder(ctx); err != nil {
		return err
	}
	folder, _, err := m.Walk(ctx, ".")
	if err != nil {
		return err
	}
	if err := m.MakeDir(ctx, folder, dirName(number)); err != nil && !errors.Is(err, proto.ErrExist) {
		return err
	}
	d := directory{Mount: m}
	if d.dir, _, err = m.Lookup(ctx, folder, dirName(number)); err != nil {
		return err
	}
	l, err := d.list(ctx)
	if err != nil {
		return err
	}
	if _, err := m.Create(ctx, d.dir, dataName); err != nil && !errors.Is(err, proto.ErrExist) {
		return err
	}
	data, a, err := m.Lookup(ctx, d.dir, dataName)
	switch {
	case err != nil:
		return err
	case size != 0 && a.Size > size/sizeUnit*sizeUnit:
		return fmt.Errorf("it exists with %d MiB, and cannot shrink", a.Size>>20)
	case size != 0:
		err = m.Session.Truncate(ctx, data, size/sizeUnit*sizeUnit)
	case a.Size == 0:
		err = fill(ctx, m, data)
	}
	if err == nil && l.id() == "" {
		_, err = m.Create(ctx, d.dir, idPrefix+strings.ToLower(rand.Text()))
	}
	return err
}

// fill sets a file's size to the free space of the share. If the server refuses so large a file, it halves the size
// until the server agrees.
func fill(ctx context.Context, m *nfs.Mount, data proto.Handle) error {
	_, free, err := m.Space(ctx, data)
	for size := min(free, 1<<50); err == nil; size /= 2 {
		if size < sizeUnit {
			return share.ErrNoSpace
		}
		if err = m.Session.Truncate(ctx, data, size/sizeUnit*sizeUnit); err == nil {
			return nil
		}
		if errors.Is(err, proto.ErrFileTooBig) || errors.Is(err, proto.ErrInvalid) {
			err = nil
		}
	}
	return err
}

// List returns the LUNs on a share. The number in c is ignored.
func List(ctx context.Context, c Config) (all []block.Unit, err error) {
	m, err := c.server().Mount(ctx, nfs.Version4)
	if err != nil {
		return nil, err
	}
	defer m.Close()
	folder, _, err := m.Walk(ctx, ".")
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	entries, err := m.List(ctx, folder, maxEntries)
	for _, e := range entries {
		n, bad := strconv.ParseUint(strings.TrimPrefix(e.Name, dirPrefix), 10, 16)
		if bad != nil || e.Name != dirName(uint16(n)) {
			continue
		}
		unit := block.Unit{Number: uint16(n), Path: c.path(nil)}
		if l, err := attach(ctx, m, unit.Number); err != nil {
			unit.Path = c.path(err)
		} else {
			unit.Info = *l.info.Load()
		}
		all = append(all, unit)
	}
	slices.SortFunc(all, func(a, b block.Unit) int { return int(a.Number) - int(b.Number) })
	return all, err
}
