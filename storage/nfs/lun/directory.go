package lun

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringo/storage/nfs"
	"ringo/storage/nfs/proto"
)

const (
	dirPrefix = "ringo-lun-"
	dataName  = "data"
	idPrefix  = "id-"
	// maxEntries is the most entries that are read from a LUN's directory.
	maxEntries = 4096
)

func dirName(number uint16) string { return fmt.Sprint(dirPrefix, number) }

// A marker is the prefix of a file name that says in which state a key is.
type marker string

const (
	registered marker = "key-"
	retired    marker = "retired-"
	holder     marker = "holder-"
)

func (m marker) of(key uint64) string { return fmt.Sprintf("%s%016x", m, key) }

// listing is the content of a LUN's directory.
type listing []proto.Entry

// keys returns the keys that have a marker, in ascending order.
func (l listing) keys(m marker) (all []uint64) {
	for _, e := range l {
		digits, _ := strings.CutPrefix(e.Name, string(m))
		if key, err := strconv.ParseUint(digits, 16, 64); err == nil && e.Name == m.of(key) {
			all = append(all, key)
		}
	}
	slices.Sort(all)
	return all
}

// id returns the name of the file that identifies the LUN, or "" if the LUN's creation is incomplete. If two nodes have
// each created one, the lowest name counts.
func (l listing) id() (name string) {
	for _, e := range l {
		if strings.HasPrefix(e.Name, idPrefix) && (name == "" || e.Name < name) {
			name = e.Name
		}
	}
	return name
}

// directory is a LUN's directory, as one connection sees it.
type directory struct {
	*nfs.Mount
	dir, id proto.Handle
}

func (d directory) list(ctx context.Context) (l listing, err error) {
	err = patiently(ctx, func() error {
		l, err = d.List(ctx, d.dir, maxEntries)
		return err
	})
	return l, err
}

// change runs a change of the directory. The status harmless counts as success, since it says that the change was made
// already.
func change(ctx context.Context, harmless proto.Status, f func() error) error {
	if err := patiently(ctx, f); !errors.Is(err, harmless) {
		return err
	}
	return nil
}

func (d directory) add(ctx context.Context, name string) error {
	return change(ctx, proto.ErrExist, func() error { return d.Link(ctx, d.id, d.dir, name) })
}

func (d directory) remove(ctx context.Context, names ...string) error {
	for _, name := range names {
		if err := change(ctx, proto.ErrNoEntry, func() error { return d.Remove(ctx, d.dir, name, proto.Regular) }); err != nil {
			return err
		}
	}
	return nil
}

// replace renames a marker by adding the new name before it removes the old one. RENAME would not do: between two links
// of one file it does nothing.
func (d directory) replace(ctx context.Context, from, to string) error {
	if err := d.add(ctx, to); err != nil {
		return err
	}
	return d.remove(ctx, from)
}
