package nfs

import (
	"context"
	"errors"

	"ringo/storage/nfs/nfs3"
	"ringo/storage/nfs/proto"
)

// The list of exports has the paths of the server's file system. Version 4 may count its paths from another root: on
// Linux from the export with fsid=0, and on FreeBSD from the folder in the line "V4:".

// placeMissing decides what it means that version 4 lacks the first name of m.rest. It may be a folder that can be
// created, an export that the server hides from this client, or an export that has another path in version 4. The
// result is proto.ErrNoEntry if version 4 cannot serve the share.
func (s Server) placeMissing(ctx context.Context, m *Mount, root proto.Handle) error {
	exports, _ := s.listMounts(ctx)
	e := covering(exports, s.Path)
	if e == nil {
		if writable, _ := m.Session.Writable(ctx, m.base); writable { // the directories above the exports are not
			return nil
		}
		return proto.ErrNoEntry
	}
	names, depth := split(s.Path), len(split(e.Path))
	if skip, found := s.findExport(ctx, m, root, names[:depth]); found {
		m.path4 = join(names[skip:])
		return ignoreMissing(m.descend(ctx, root, names[skip:]))
	}
	if len(names)-len(m.rest) < depth {
		return proto.ErrNoEntry
	}
	return nil
}

func ignoreMissing(err error) error {
	if errors.Is(err, proto.ErrNoEntry) {
		return nil
	}
	return err
}

// findExport looks for an export below the root of version 4, and returns how many of its names that root stands for.
// A folder with the right name may be another one, so it must be the one that version 3 mounts.
func (s Server) findExport(ctx context.Context, m *Mount, root proto.Handle, export []string) (skip int, found bool) {
	service, err := s.dialMount(ctx)
	if err != nil {
		return 0, false
	}
	defer service.Close()
	limited, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	mounted, err := nfs3.Mount(limited, service, join(export))
	if err != nil {
		return 0, false
	}
	for skip := range len(export) + 1 {
		candidate := Mount{Client: m.Client}
		if candidate.descend(ctx, root, export[skip:]) == nil && m.isSameFolder(ctx, candidate.base, mounted) {
			return skip, true
		}
	}
	return 0, false
}

// isSameFolder compares a handle of version 4 with one of version 3. Not every server uses the same handles in both.
// The file ID alone would not do, since the roots of many file systems have the same.
func (m *Mount) isSameFolder(ctx context.Context, by4, by3 proto.Handle) bool {
	if by4 == by3 {
		return true
	}
	a, err := m.Session.Attr(ctx, by4)
	if err != nil {
		return false
	}
	b, err := nfs3.Client{Conn: m.Conn}.Attr(ctx, by3)
	return err == nil && a.FileID == b.FileID && a.Modified.Equal(b.Modified)
}
