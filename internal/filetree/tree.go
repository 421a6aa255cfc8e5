package filetree

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"ringo/internal/fileproto"
)

// maxLinks is how many links one path may pass, as in Linux.
const maxLinks = 40

// windowsDrive is the letter of the file system that holds Windows.
const windowsDrive = "C"

// Volume is a partition, a logical volume or a disk, with what was found on it.
type Volume struct {
	fileproto.FileSystem
	// IOError says that its Problem comes from a read that has failed.
	IOError bool
	// Dir is where it is mounted; "" if it has a Problem. For btrfs this is the top-level subvolume.
	Dir string
	// DefaultDir is where btrfs's default subvolume is mounted; "" if that is Dir.
	DefaultDir string
	// Aliases are the names by which an fstab may refer to it, such as "UUID=..." and "/dev/sda1".
	Aliases []string
}

func (v *Volume) defaultDir() string { return cmp.Or(v.DefaultDir, v.Dir) }

func (v *Volume) failure() fileproto.Failure {
	return fileproto.Failure{Text: v.Problem, IOError: v.IOError}
}

// ignoresCase reports whether the guest finds the volume's files in any spelling.
func (v *Volume) ignoresCase() bool { return v.Type == "ntfs" }

// place is a file or a folder in a volume. If it has a problem, the guest has a file system there that is missing.
type place struct {
	volume  *Volume
	file    string
	problem fileproto.Failure
}

func (p place) isMissing() bool { return p.problem.Text != "" }

// view is a tree of files: what is mounted at each path. It has the path "/".
type view map[string]place

// Tree is the file systems of a guest's disks. Any goroutine may use it.
type Tree struct {
	volumes []*Volume
	// guest is the tree as a Linux guest sees it; nil if it is not known, and noGuest then says why.
	guest   view
	noGuest error
	windows *Volume
	folders folderCache
}

// New returns the tree of some volumes. It finds out where the guest mounts them. If several qualify, the first counts.
func New(volumes []*Volume) *Tree {
	t := &Tree{volumes: volumes}
	t.windows = t.findWindows()
	if t.windows != nil {
		t.windows.MountPoint = windowsDrive + ":/"
	}
	t.guest, t.noGuest = t.findLinux()
	return t
}

func (t *Tree) readable() []*Volume {
	return slices.DeleteFunc(slices.Clone(t.volumes), func(v *Volume) bool { return v.Dir == "" })
}

func (t *Tree) findWindows() *Volume {
	for _, v := range t.readable() {
		if v.Type == "ntfs" && viewOf(v, v.Dir).has("/Windows/System32") {
			return v
		}
	}
	return nil
}

func viewOf(v *Volume, dir string) view { return view{"/": {volume: v, file: dir}} }

// node is a file that a request has named.
type node struct {
	place
	view view
	path string // in the view, without links
}

// find returns the file at an escaped path. It follows links, also in the last element.
func (t *Tree) find(escaped string) (n node, name string, err error) {
	v, rootName, within, err := t.viewFor(fileproto.Unescape(escaped))
	if err != nil {
		return node{}, "", err
	}
	n, err = v.resolve(within)
	switch {
	case isAbsent(err):
		return node{}, "", notFound("there is no file %s", escaped)
	case err != nil:
		return node{}, "", refusal(escaped+": ", reason(err))
	}
	name = path.Base(path.Clean("/" + within))
	if name == "/" {
		name = rootName
	}
	return n, name, nil
}

// viewFor splits a path into the view that it means and the path in that. rootName is a file name for the view's root.
func (t *Tree) viewFor(full string) (_ view, rootName, within string, _ error) {
	if strings.HasPrefix(full, "/") {
		if t.guest == nil {
			return nil, "", "", notFound("%v; %s", t.noGuest, t.advice())
		}
		return t.guest, "root", full, nil
	}
	name, within, _ := strings.Cut(full, ":")
	v := t.windows
	if !strings.EqualFold(name, windowsDrive) {
		v = t.volume(name)
	}
	switch {
	case v == nil:
		return nil, "", "", notFound("there is no file system %s; %s", fileproto.Escape(name), t.advice())
	case v.Dir == "":
		return nil, "", "", refusal(v.Name+" cannot be read: ", v.failure())
	}
	return viewOf(v, v.Dir), strings.ReplaceAll(name, "/", "-"), within, nil
}

func (t *Tree) volume(name string) *Volume {
	if i := slices.IndexFunc(t.volumes, func(v *Volume) bool { return v.Name == name }); i >= 0 {
		return t.volumes[i]
	}
	return nil
}

// advice says how the paths of this tree begin.
func (t *Tree) advice() string {
	var roots []string
	if t.guest != nil {
		roots = append(roots, "/")
	}
	if t.windows != nil {
		roots = append(roots, t.windows.MountPoint)
	}
	for _, v := range t.readable() {
		roots = append(roots, v.Name+":/")
	}
	if roots == nil {
		return "none of the file systems can be read"
	}
	return "begin the path with one of " + strings.Join(roots, ", ")
}

func isAbsent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

func notFound(format string, args ...any) error {
	return &fileproto.Error{NotFound: true, Text: fmt.Sprintf(format, args...)}
}

func (v view) has(name string) bool {
	_, err := v.resolve(name)
	return err == nil
}

// resolve walks a path as the guest's kernel would. No link and no ".." leads out of the view.
func (v view) resolve(name string) (node, error) {
	trail := []node{{place: v["/"], view: v, path: "/"}}
	rest := strings.Split(name, "/")
	for links := 0; len(rest) > 0; {
		element := rest[0]
		rest = rest[1:]
		at := trail[len(trail)-1]
		switch {
		case element == "" || element == ".":
			continue
		case element == "..":
			trail = trail[:max(len(trail)-1, 1)]
			continue
		case at.isMissing():
			return node{}, refusal("", at.problem)
		}
		next, isLink, err := at.lookup(element)
		if err != nil {
			return node{}, err
		}
		if !isLink {
			trail = append(trail, next)
			continue
		}
		links++
		if links > maxLinks {
			return node{}, syscall.ELOOP
		}
		target, err := os.Readlink(next.file)
		if err != nil {
			return node{}, err
		}
		if path.IsAbs(target) {
			trail = trail[:1]
		}
		rest = append(strings.Split(target, "/"), rest...)
	}
	return trail[len(trail)-1], nil
}

// lookup finds an entry of a folder by a name that a user may have typed.
func (n node) lookup(name string) (_ node, isLink bool, _ error) {
	child := n.child(name)
	if child.isMissing() {
		return child, false, nil
	}
	info, err := os.Lstat(child.file)
	if errors.Is(err, fs.ErrNotExist) && n.volume.ignoresCase() {
		names, _ := readNames(n.file) // the first error stands
		if i := slices.IndexFunc(names, func(other string) bool { return strings.EqualFold(other, fileproto.Escape(name)) }); i >= 0 {
			child = n.child(fileproto.Unescape(names[i]))
			info, err = os.Lstat(child.file)
		}
	}
	if err != nil {
		return node{}, false, err
	}
	return child, info.Mode()&fs.ModeSymlink != 0, nil
}

// child returns an entry of a folder, or the root of what is mounted on that entry.
func (n node) child(name string) node {
	child := node{view: n.view, path: path.Join(n.path, name)}
	if mounted, ok := n.view[child.path]; ok {
		child.place = mounted
	} else {
		child.place = place{volume: n.volume, file: n.file + "/" + name}
	}
	return child
}
