package memserver

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// status is an nfsstat3 or nfsstat4.
type status = uint32

const (
	ok           status = 0
	errNoEnt     status = 2
	errAccess    status = 13
	errExist     status = 17
	errNotDir    status = 20
	errIsDir     status = 21
	errInval     status = 22
	errFBig      status = 27
	errNoSpc     status = 28
	errROFS      status = 30
	errNotEmpty  status = 66
	errStale     status = 70
	errNotSupp   status = 10004
	errDelay     status = 10008
	errGrace     status = 10013
	errWrongSec  status = 10016
	errNoHandle  status = 10020
	errMinorVers status = 10021
)

const pageSize = 4096

type inode struct {
	id       uint64
	export   *Export // nil for the directories above the exports
	links    int
	modified time.Time
	entries  map[string]*inode // nil for a file
	size     uint64
	pages    map[uint64][]byte
	dirty    map[uint64]*dirtyPage
}

func (n *inode) kind() uint32 {
	if n.entries != nil {
		return 2
	}
	return 1
}

type tree struct {
	root    *inode
	inodes  map[uint64]*inode
	lastID  uint64
	used    uint64 // bytes
	version uint64 // counts the unstable writes
}

func (t *tree) init(exports []Export) {
	t.inodes = map[uint64]*inode{}
	t.root = t.newInode(nil, true)
	for i := range exports {
		at := t.root
		for _, name := range names(exports[i].Path) {
			if at.entries[name] == nil {
				at.entries[name] = t.newInode(at.export, true)
			}
			at = at.entries[name]
		}
		at.export = &exports[i]
	}
}

func names(path string) []string {
	return strings.FieldsFunc(path, func(r rune) bool { return r == '/' })
}

func (t *tree) newInode(e *Export, dir bool) *inode {
	t.lastID++
	n := &inode{id: t.lastID, export: e, links: 1, modified: time.Now(), pages: map[uint64][]byte{}, dirty: map[uint64]*dirtyPage{}}
	t.inodes[n.id] = n
	if dir {
		n.entries = map[string]*inode{}
	}
	return n
}

func (t *tree) at(path string) *inode {
	n := t.root
	for _, name := range names(path) {
		if n = n.entries[name]; n == nil {
			break
		}
	}
	return n
}

// store replaces the pages that it changes, so a dirtyPage can keep the earlier ones.
func (t *tree) store(n *inode, offset uint64, p []byte) {
	for n.size = max(n.size, offset+uint64(len(p))); len(p) > 0; {
		old, page := n.pages[offset/pageSize], make([]byte, pageSize)
		if old == nil {
			t.used += pageSize
		}
		copy(page, old)
		n.pages[offset/pageSize] = page
		done := copy(page[offset%pageSize:], p)
		p, offset = p[done:], offset+uint64(done)
	}
}

func (t *tree) deallocate(n *inode, offset, length uint64) {
	for number, page := range n.pages {
		from, to := max(offset, number*pageSize), min(offset+length, (number+1)*pageSize)
		if from+pageSize == to {
			delete(n.pages, number)
			delete(n.dirty, number)
			t.used -= pageSize
		} else if from < to {
			clear(page[from%pageSize:][:to-from])
		}
	}
}

// Used returns the bytes that files take.
func (s *Server) Used() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used
}

// Put creates or replaces a file, and creates the directories above it.
func (s *Server) Put(path string, data []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	at, all := s.root, names(path)
	for i, name := range all {
		last := i == len(all)-1
		if last && at.entries[name] != nil {
			s.unlink(at, name)
		}
		if at.entries[name] == nil {
			at.entries[name] = s.newInode(at.export, !last)
		}
		at = at.entries[name]
	}
	s.store(at, 0, data)
}

// Names lists a directory.
func (s *Server) Names(path string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := s.at(path); n != nil {
		return slices.Sorted(maps.Keys(n.entries))
	}
	return nil
}

func (s *Server) capacity() uint64 { return cmp.Or(s.o.Capacity, 1<<40) }
func (s *Server) free() uint64     { return s.capacity() - min(s.used, s.capacity()) }
func (s *Server) transfer() int    { return cmp.Or(s.o.Transfer, 1<<20) }

func (s *Server) handle(n *inode) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, n.id), s.generation())
}

func (s *Server) generation() uint32 {
	if s.o.VolatileHandle {
		return s.boot
	}
	return 0
}

func (s *Server) resolve(handle []byte) (*inode, status) {
	if len(handle) == 12 && binary.BigEndian.Uint32(handle[8:]) == s.generation() {
		if n := s.inodes[binary.BigEndian.Uint64(handle)]; n != nil && (!s.o.Withdrawn || n.export == nil) {
			return n, ok
		}
	}
	return nil, errStale
}

// visible reports whether a directory is in an export for this client, or leads to one.
func (s *Server) visible(n *inode) bool {
	if n.export != nil {
		return !n.export.Others && !s.o.Withdrawn
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(n.entries)), s.visible)
}

func (s *Server) lookup(dir *inode, name string) (*inode, status) {
	switch n := dir.entries[name]; {
	case dir.entries == nil:
		return nil, errNotDir
	case n == nil || !s.visible(n):
		return nil, errNoEnt
	case n.export != nil && n.export.Kerberos:
		return nil, errWrongSec
	default:
		return n, ok
	}
}

func mayChange(n *inode) status {
	switch {
	case n.export == nil || n.export.ReadOnly:
		return errROFS
	case n.export.Squash:
		return errAccess
	}
	return ok
}

func mayAdd(dir *inode, name string) status {
	switch {
	case dir.entries == nil:
		return errNotDir
	case dir.entries[name] != nil:
		return errExist
	}
	return mayChange(dir)
}

func (s *Server) create(dir *inode, name string, isDir bool) (*inode, status) {
	if st := mayAdd(dir, name); st != ok {
		return nil, st
	}
	if s.free() == 0 {
		return nil, errNoSpc
	}
	dir.entries[name] = s.newInode(dir.export, isDir)
	return dir.entries[name], ok
}

func (s *Server) link(n, dir *inode, name string) status {
	if s.o.NoLinks {
		return errNotSupp
	} else if s.o.CopyOnWrite && s.free() == 0 {
		return errNoSpc
	}
	st := mayAdd(dir, name)
	if st == ok {
		dir.entries[name] = n
		n.links++
	}
	return st
}

func (s *Server) remove(dir *inode, name string) status {
	n, st := s.lookup(dir, name)
	switch st = cmp.Or(st, mayChange(dir)); {
	case st != ok:
		return st
	case len(n.entries) > 0:
		return errNotEmpty
	}
	s.unlink(dir, name)
	return ok
}

func (s *Server) unlink(dir *inode, name string) {
	n := dir.entries[name]
	delete(dir.entries, name)
	n.links--
	if n.links == 0 {
		s.used -= uint64(len(n.pages)) * pageSize
		delete(s.inodes, n.id)
	}
}

func (s *Server) rename(dir *inode, name string, toDir *inode, toName string) status {
	n, st := s.lookup(dir, name)
	if st = cmp.Or(st, mayChange(toDir)); st != ok || toDir.entries[toName] == n {
		return st
	}
	if toDir.entries[toName] != nil {
		s.unlink(toDir, toName)
	}
	delete(dir.entries, name)
	toDir.entries[toName] = n
	return ok
}

// entry is an entry of a directory listing. Its cookie is its position plus 3.
type entry struct {
	name   string
	cookie uint64
	*inode
}

// page returns as many entries after a cookie as fit into a number of bytes.
func (s *Server) page(dir *inode, cookie uint64, bytes uint32) (page []entry, end bool) {
	all := slices.DeleteFunc(slices.Sorted(maps.Keys(dir.entries)), func(name string) bool { return !s.visible(dir.entries[name]) })
	for at, size := max(cookie, 2)-2, 128; at < uint64(len(all)) || s.o.Endless; at++ {
		e := entry{fmt.Sprint("more-", at), at + 3, dir}
		if at < uint64(len(all)) {
			e.name, e.inode = all[at], dir.entries[all[at]]
		}
		size += 160 + len(e.name)
		if size > int(bytes) {
			return page, false
		}
		page = append(page, e)
	}
	return page, true
}

// limit returns how much of a read or write is carried out.
func (s *Server) limit(n *inode, count int) (int, status) {
	switch {
	case n.entries != nil:
		return 0, errIsDir
	case s.o.Delay > 0:
		s.o.Delay--
		return 0, errDelay
	case s.o.Short:
		count = min(count, count/2+300)
	}
	return min(count, s.transfer()), ok
}

func (s *Server) read(n *inode, offset uint64, count int) (data []byte, end bool, st status) {
	if count, st = s.limit(n, count); st != ok {
		return nil, false, st
	}
	data = make([]byte, min(uint64(count), n.size-min(offset, n.size)))
	for p, at := data, offset; len(p) > 0; {
		part := min(len(p), int(pageSize-at%pageSize))
		if page := n.pages[at/pageSize]; page != nil {
			copy(p, page[at%pageSize:])
		}
		p, at = p[part:], at+uint64(part)
	}
	return data, offset+uint64(len(data)) >= n.size, ok
}

func (s *Server) write(n *inode, offset uint64, data []byte, stable bool) (count int, st status) {
	count, st = s.limit(n, len(data))
	if st = cmp.Or(st, mayChange(n)); st != ok {
		return 0, st
	}
	if !s.awaitWrite() || stable && !s.awaitDisk() {
		return 0, errStale
	}
	needed := uint64(0)
	for page := offset / pageSize; page*pageSize < offset+uint64(count); page++ {
		if n.pages[page] == nil || s.o.CopyOnWrite {
			needed += pageSize
		}
	}
	if needed > s.free() {
		s.verifier++ // Linux changes it after any failed write, for all clients
		return 0, errNoSpc
	}
	if stable {
		n.markClean(offset, count)
	} else {
		s.markDirty(n, offset, count)
	}
	s.store(n, offset, data[:count])
	n.modified = time.Now()
	return count, ok
}

func (s *Server) truncate(n *inode, size uint64) status {
	if s.o.MaxFile != 0 && size > s.o.MaxFile {
		return errFBig
	}
	st := mayChange(n)
	if st == ok {
		s.deallocate(n, size, 1<<62)
		n.size = size
	}
	return st
}
