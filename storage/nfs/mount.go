package nfs

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"ringo/storage/nfs/nfs3"
	"ringo/storage/nfs/nfs4"
	"ringo/storage/nfs/proto"
	"ringo/storage/nfs/rpc"
	"ringo/storage/share"
)

// destroyTimeout is how long Close waits for the server to forget the client.
const destroyTimeout = time.Second

// Mount is one connection to an export.
type Mount struct {
	proto.Client
	Conn    *rpc.Conn
	Session *nfs4.Session // nil with version 3
	chunk   int

	// base is the deepest directory of the share's path that existed when it was mounted. rest is the path below it.
	base proto.Handle
	rest []string
	// path4 is the share's path in version 4, if that was found through the list of exports.
	path4 string
}

// Versions selects among the major versions of the protocol.
type Versions uint8

// The versions.
const (
	Version3 Versions = 1 << iota
	Version4
)

func split(path string) []string {
	if path = strings.Trim(path, "/"); path == "" || path == "." {
		return nil
	}
	return strings.Split(path, "/")
}

func join(names []string) string { return "/" + strings.Join(names, "/") }

// Mount connects to the share. Among the given versions, it uses the newest in which the server exports the path to
// this client.
func (s Server) Mount(ctx context.Context, versions Versions) (*Mount, error) {
	conn, err := s.Dial(ctx)
	if err != nil {
		return nil, err
	}
	m := &Mount{Conn: conn}
	if err = s.negotiate(ctx, m, versions); err == nil {
		m.chunk, err = m.Chunk(ctx, m.base)
	}
	if err != nil {
		m.Close()
		return nil, err
	}
	return m, nil
}

func (s Server) negotiate(ctx context.Context, m *Mount, versions Versions) error {
	refusal := nfs4.ErrVersion
	if versions&Version4 != 0 {
		if refusal = s.mount4(ctx, m); !isRefusal(refusal) {
			return refusal
		}
		m.endSession()
	}
	err := s.mount3(ctx, m)
	switch {
	case err == nil && versions&Version3 == 0 && refusal != nfs4.ErrVersion:
		return fmt.Errorf("%w: it has NFS 4.1, but offers %s only by NFS 3; allow NFS 4 in that export, "+
			"and keep the export below the root of NFS 4, which on Linux is the export with fsid=0", share.ErrRefused, s.Path)
	case err == nil && versions&Version3 == 0:
		return fmt.Errorf("%w: it exports %s only by NFS 3; turn on NFS 4.1 on the NAS", share.ErrRefused, s.Path)
	case err == nil || ctx.Err() != nil:
		return err
	case refusal != nfs4.ErrVersion:
		return s.explain(ctx, m.Conn, refusal)
	case errors.Is(err, rpc.ErrProgram):
		return fmt.Errorf("%w: it offers neither NFS 4.1 nor NFS 3 over TCP; turn one of them on", share.ErrRefused)
	case isRefusal(err):
		return s.explain(ctx, m.Conn, err)
	}
	return err
}

func isRefusal(err error) bool {
	return err == nfs4.ErrVersion || errors.Is(err, rpc.ErrAuth) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) ||
		errors.Is(err, proto.ErrWrongSecurity) || errors.Is(err, proto.ErrNoHandle)
}

// mount4 walks down the server's name space.
func (s Server) mount4(ctx context.Context, m *Mount) (err error) {
	if m.Session, err = nfs4.Open(ctx, m.Conn, "ringo/"+rand.Text()); err != nil {
		return err
	}
	m.Client = m.Session
	root, err := m.Session.Root(ctx)
	if err != nil {
		return err
	}
	err = m.descend(ctx, root, split(s.Path))
	if errors.Is(err, proto.ErrNoEntry) {
		return s.placeMissing(ctx, m, root)
	}
	return err
}

// descend moves base from a directory along a path, as far as it can.
func (m *Mount) descend(ctx context.Context, from proto.Handle, names []string) error {
	for m.base, m.rest = from, names; len(m.rest) > 0; m.rest = m.rest[1:] {
		next, _, err := m.Lookup(ctx, m.base, m.rest[0])
		if err != nil {
			return err
		}
		m.base = next
	}
	return nil
}

// mount3 mounts the longest part of the path that the server grants.
func (s Server) mount3(ctx context.Context, m *Mount) error {
	if err := nfs3.Ping(ctx, m.Conn); err != nil {
		return err
	}
	service, err := s.dialMount(ctx)
	if err != nil {
		return fmt.Errorf("%w: NFS 3 needs the server's port mapper (TCP port 111) and MOUNT service: %v", share.ErrUnreachable, err)
	}
	defer service.Close()
	m.Client = nfs3.Client{Conn: m.Conn}
	names := split(s.Path)
	for n := len(names); ; n-- {
		m.base, err = nfs3.Mount(ctx, service, join(names[:n]))
		m.rest = names[n:]
		if err == nil {
			return s.requireExport(ctx, m)
		}
		if n == 0 || !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
			return err
		}
	}
}

// requireExport fails if a listed export lies in m.rest and is missing. Such a folder must not be created: it may be the
// place of a volume that the NAS has not mounted.
func (s Server) requireExport(ctx context.Context, m *Mount) error {
	if len(m.rest) == 0 {
		return nil
	}
	exports, _ := s.listMounts(ctx)
	e := covering(exports, s.Path)
	if e == nil {
		return nil
	}
	mounted := len(split(s.Path)) - len(m.rest)
	_, _, err := m.walk(ctx, m.rest[:max(len(split(e.Path))-mounted, 0)])
	return err
}

// exportLost reports whether the server no longer knows the handle of the export itself.
func (m *Mount) exportLost(ctx context.Context) bool {
	_, err := m.Attr(ctx, m.base)
	return err != nil
}

// Walk looks up a name below the share's folder.
func (m *Mount) Walk(ctx context.Context, name string) (proto.Handle, proto.Attr, error) {
	return m.walk(ctx, append(m.rest[:len(m.rest):len(m.rest)], split(name)...))
}

// walk looks up a path below base. For an empty path it returns base without attributes.
func (m *Mount) walk(ctx context.Context, names []string) (h proto.Handle, a proto.Attr, err error) {
	h = m.base
	for _, name := range names {
		if h, a, err = m.Lookup(ctx, h, name); err != nil {
			break
		}
	}
	return h, a, err
}

// MakeFolder creates the share's folder, and any missing folders above it.
func (m *Mount) MakeFolder(ctx context.Context) error {
	for i, name := range m.rest {
		dir, _, err := m.walk(ctx, m.rest[:i])
		if err != nil {
			return err
		}
		if _, _, err = m.Lookup(ctx, dir, name); errors.Is(err, proto.ErrNoEntry) {
			err = m.MakeDir(ctx, dir, name)
		}
		if err != nil && !errors.Is(err, proto.ErrExist) {
			return err
		}
	}
	return nil
}

// List returns the entries of a directory. With more than limit it returns that many, and share.ErrTooMany.
func (m *Mount) List(ctx context.Context, dir proto.Handle, limit int) (all []proto.Entry, err error) {
	seen := map[string]bool{} // a name may come twice if the directory changes
	for at, idle := (proto.Cursor{}), 0; !at.End; idle++ {
		if idle > maxIdlePages {
			return nil, errors.New("the server's listing of the folder does not end")
		}
		page, err := m.ReadDir(ctx, dir, &at)
		if err != nil {
			return nil, err
		}
		for _, e := range page {
			if e.Name == "." || e.Name == ".." || seen[e.Name] {
				continue
			}
			if len(all) >= limit {
				return all, share.ErrTooMany
			}
			all, seen[e.Name], idle = append(all, e), true, 0
		}
	}
	return all, nil
}

// maxIdlePages is how many pages of a listing in a row may have no new entry.
const maxIdlePages = 4

func (m *Mount) endSession() {
	if m.Session != nil {
		ctx, cancel := context.WithTimeout(context.Background(), destroyTimeout)
		defer cancel()
		m.Session.Destroy(ctx)
		m.Session = nil
	}
}

// Close lets the server forget the client, and ends the connection.
func (m *Mount) Close() {
	own := *m // others may still read m
	own.endSession()
	m.Conn.Close()
}
