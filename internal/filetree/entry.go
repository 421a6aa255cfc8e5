package filetree

import (
	"encoding/binary"
	"io/fs"
	"os"
	"slices"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"ringo/internal/fileproto"
)

// describe returns the entry of a file under an escaped name. It reads no content.
func (n node) describe(name string) fileproto.Entry {
	e := fileproto.Entry{Name: name, Kind: fileproto.Folder}
	if n.isMissing() {
		e.SetFailure(n.problem)
		return e
	}
	info, err := os.Lstat(n.file)
	if err != nil {
		e.Kind = fileproto.File
		e.SetFailure(reason(err))
		return e
	}
	stat := info.Sys().(*syscall.Stat_t)
	e.Modified, e.Mode = info.ModTime().Unix(), stat.Mode&0o7777
	e.UID, e.GID = stat.Uid, stat.Gid
	switch info.Mode().Type() {
	case fs.ModeDir:
	case 0:
		e.Kind, e.Size = fileproto.File, uint64(info.Size())
	case fs.ModeSymlink:
		target, err := os.Readlink(n.file)
		e.Kind, e.Target = fileproto.Link, fileproto.Escape(target)
		if err != nil {
			e.SetFailure(reason(err))
		}
	default:
		e.Kind = fileproto.Special
	}
	if n.volume.Type == "ntfs" && e.Kind == fileproto.File {
		e.SetFailure(ntfsProblem(n.file))
	}
	return e
}

// Attributes of a file in NTFS ([MS-FSCC] 2.6).
const (
	ntfsSparse       = 0x200
	ntfsReparsePoint = 0x400
	ntfsOffline      = 0x1000
	ntfsEncrypted    = 0x4000
	ntfsRecall       = 0x400000
)

// ntfsProblem says why a file's own clusters are not its content, if they are not.
//
// Windows' deduplication, its compression of system files and its cloud files keep the content elsewhere, and leave a
// sparse file of the right size. Linux refuses to read some of those, and reads the others as zeroes.
func ntfsProblem(file string) fileproto.Failure {
	var value [4]byte
	if _, err := unix.Lgetxattr(file, "system.ntfs_attrib", value[:]); err != nil {
		return prefixed("its attributes cannot be read: ", reason(err))
	}
	return because(problemOfAttributes(binary.LittleEndian.Uint32(value[:])))
}

func problemOfAttributes(attributes uint32) string {
	switch {
	case attributes&ntfsEncrypted != 0:
		return "Windows has encrypted it (EFS)"
	case attributes&ntfsReparsePoint != 0 && attributes&(ntfsSparse|ntfsOffline|ntfsRecall) != 0:
		return "Windows keeps its content elsewhere, as it does for deduplicated, compacted and cloud files"
	}
	return ""
}

// readNames returns the escaped names in a folder, in ascending order.
func readNames(dir string) ([]string, error) {
	f, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	names, err := f.Readdirnames(0)
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		names[i] = fileproto.Escape(name)
	}
	slices.Sort(names)
	return names, nil
}

// entryAt describes the file with the ith name of a folder, and returns the index of the next name. A damaged folder can
// have a name twice, and so can NTFS if a name is no valid UTF-16. Only one of the two could be opened.
func (n node) entryAt(names []string, i int) (child node, e fileproto.Entry, next int) {
	child = n.child(fileproto.Unescape(names[i]))
	e = child.describe(names[i])
	for next = i + 1; next < len(names) && names[next] == names[i]; next++ {
		e.SetFailure(because("its folder has several files of this name"))
	}
	return child, e, next
}

// folderCache has the names of the folder that was listed last, so that its pages take one pass together.
type folderCache struct {
	mu    sync.Mutex
	dir   string
	names []string
}

func (c *folderCache) read(dir string) ([]string, error) {
	if names, ok := c.get(dir); ok {
		return names, nil
	}
	names, err := readNames(dir)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dir, c.names = dir, names
	return names, nil
}

func (c *folderCache) get(dir string) (names []string, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.names, c.dir == dir
}
