package nfs

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"path"
	"slices"
	"strings"

	"ringo/internal/limits"
	"ringo/internal/reservedport"
	"ringo/storage/nfs/nfs3"
	"ringo/storage/nfs/nfs4"
	"ringo/storage/nfs/proto"
	"ringo/storage/nfs/rpc"
	"ringo/storage/share"
)

const (
	maxExports = 4096
	// maxBrowsed is how many directories browse reads at most.
	maxBrowsed = 64
)

// Exports lists a server's exports. A server without a MOUNT service shows only the exports that this client may use.
func Exports(ctx context.Context, c share.Config) ([]share.Export, error) {
	s := newServer(c)
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	all, err := s.listMounts(ctx)
	if err != nil || len(all) == 0 {
		if visible, failure := s.browse(ctx); failure != nfs4.ErrVersion {
			all, err = visible, failure
		}
	}
	if len(all) > maxExports {
		return nil, fmt.Errorf("the server lists more than %d exports", maxExports)
	}
	slices.SortFunc(all, func(a, b share.Export) int { return strings.Compare(a.Path, b.Path) })
	return all, err
}

// listMounts gets the list of exports from the MOUNT service.
func (s Server) listMounts(ctx context.Context) (all []share.Export, err error) {
	c, err := s.dialMount(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	exports, err := nfs3.Exports(ctx, c)
	for _, e := range exports[:min(len(exports), maxExports+1)] {
		all = append(all, share.Export{Path: path.Clean("/" + e.Path), Comment: cmp.Or(strings.Join(e.Clients, ", "), "*")})
	}
	return all, err
}

// browse finds the exports by walking the pseudo file system of NFS 4. Its directories can be told from exports: they
// are read-only, and contain only directories.
func (s Server) browse(ctx context.Context) (all []share.Export, err error) {
	m := new(Mount)
	if m.Conn, err = s.Dial(ctx); err != nil {
		return nil, err
	}
	defer m.Close()
	if m.Session, err = nfs4.Open(ctx, m.Conn, "ringo/"+rand.Text()); err != nil {
		return nil, err
	}
	m.Client = m.Session
	if m.base, err = m.Session.Root(ctx); isRefusal(err) {
		return nil, s.explain(ctx, m.Conn, err)
	} else if err != nil {
		return nil, err
	}
	for next, queue := 0, []string{"/"}; next < len(queue); next++ {
		below, err := m.towardExports(ctx, queue[next], maxBrowsed-len(queue))
		if err != nil {
			return nil, err
		}
		queue = append(queue, below...)
		if below == nil {
			all = append(all, share.Export{Path: queue[next]})
		}
	}
	return all, nil
}

// towardExports returns the subdirectories of dir if dir belongs to the pseudo file system. It returns nil if dir is an
// export, or has more than limit entries.
func (m *Mount) towardExports(ctx context.Context, dir string, limit int) (below []string, err error) {
	h, _, err := m.walk(ctx, split(dir))
	var entries []proto.Entry
	if err == nil {
		entries, err = m.List(ctx, h, limit)
	}
	if isRefusal(err) || errors.Is(err, share.ErrTooMany) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if writable, err := m.Session.Writable(ctx, h); writable || err != nil {
		return nil, err
	}
	if dir == "/" {
		below = []string{} // not nil: an empty root has no exports, and is not an export itself
	}
	for _, e := range entries {
		if e.Type == proto.Regular {
			return nil, nil
		}
		below = append(below, path.Join(dir, e.Name))
	}
	return below, nil
}

// covering returns the deepest export that contains a path, or nil.
func covering(exports []share.Export, name string) (found *share.Export) {
	for i, e := range exports {
		if strings.HasPrefix(name+"/", strings.TrimSuffix(e.Path, "/")+"/") && (found == nil || len(e.Path) > len(found.Path)) {
			found = &exports[i]
		}
	}
	return found
}

// explain turns a server's refusal of the path into an error that names the setting to change on the server.
func (s Server) explain(ctx context.Context, conn *rpc.Conn, refusal error) error {
	if errors.Is(refusal, proto.ErrWrongSecurity) {
		return refusal
	}
	client, port := "this client", ""
	if a, ok := conn.LocalAddr().(*net.TCPAddr); ok {
		client = a.IP.String()
		if a.Port > reservedport.Last {
			port = ", and allow non-privileged ports (insecure)"
		}
	}
	exports, _ := s.listMounts(ctx)
	var why string
	switch e := covering(exports, s.Path); {
	case errors.Is(refusal, proto.ErrPerm):
		why = "it takes requests only from reserved ports, which a NAT router or an unprivileged user does not use; allow non-privileged ports (insecure) in the export"
	case e != nil:
		why = fmt.Sprintf("it exports %s to %s, and refuses %s; add that address to the export's clients%s. If it is there, let a squashed root enter the folder, or set no_root_squash",
			limits.Quote(e.Path), limits.Quote(e.Comment), client, port)
	case len(exports) > 0:
		var paths []string
		for _, e := range exports[:min(len(exports), 8)] {
			paths = append(paths, limits.Quote(e.Path))
		}
		if more := len(exports) - len(paths); more > 0 {
			paths = append(paths, fmt.Sprintf("and %d more", more))
		}
		why = fmt.Sprintf("%s is not in its export list, which has %s", s.Path, strings.Join(paths, ", "))
	case errors.Is(refusal, proto.ErrAccess):
		why = fmt.Sprintf("it denies %s access to %s; add that address to the export's clients%s, and let a squashed root enter the folder, or set no_root_squash", client, s.Path, port)
	default:
		why = fmt.Sprintf("it shows %s no folder %s; check the path, and add that address to the export's clients%s", client, s.Path, port)
	}
	return fmt.Errorf("%w: %s", share.ErrRefused, why)
}
