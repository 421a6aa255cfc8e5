package diskimage

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"ringo/internal/limits"
)

// maxParentPath is how much of the path of a parent is kept.
const maxParentPath = 1024

// parent describes the parent of a differencing image.
type parent struct {
	refusal error // the error for a caller that reads only single images
	link    func() (link, error)
}

// link identifies a parent.
type link struct {
	paths  []string // as the child records them; some may be empty
	ids    []string // the parent has one of them; nil if the format has none
	format Format
}

// FormatOf returns the format that the extension of a file's name stands for, or "".
func FormatOf(name string) Format {
	return map[string]Format{
		".raw": Raw, ".img": Raw, ".iso": Raw, ".qcow2": Qcow2, ".vmdk": VMDK, ".vhd": VHD, ".avhd": VHD, ".vhdx": VHDX, ".avhdx": VHDX, ".vdi": VDI,
	}[strings.ToLower(path.Ext(name))]
}

// Tree has the files of a chain.
type Tree struct {
	// Open opens a file. It is called only with names that fs.ValidPath accepts.
	Open func(name string) (File, error)
	// ParentOf may override the paths that an image records for its parent, by returning a name. It may be nil.
	ParentOf func(child string) string
	// Extents is a budget for the extents of VMDK descriptors, which are kept in memory. Each descriptor lowers it. It
	// may be nil.
	Extents *int
}

// A Layer is one image of a chain. It holds what differs from the layers before it.
type Layer struct {
	*Image
	Name string // of its file
}

// Chain is a disk: a base image, and the differencing images over it, the newest last.
type Chain []Layer

// Size returns the size of the disk.
func (c Chain) Size() uint64 { return c[len(c)-1].Size }

// OpenChain opens an image and its parents, and checks their tables. If above is not "", it must name one of the
// parents, and the result has only the layers that are newer than that parent.
func (t Tree) OpenChain(name string, format Format, above string) (Chain, error) {
	c, err := t.Follow(name, format, above)
	for _, l := range c {
		if err == nil && !l.flat {
			err = l.explain(name, l.check(l.stored))
		}
	}
	if err != nil {
		return nil, err
	}
	return c, nil
}

// Follow opens a chain like OpenChain, but does not check its tables. It serves callers that need only the names and
// the sizes.
func (t Tree) Follow(name string, format Format, above string) (c Chain, err error) {
	if name == above {
		return nil, nil
	}
	l := Layer{Name: name}
	if l.Image, err = t.open(name, format); err != nil {
		return nil, err
	}
	for l.Name != above {
		switch {
		case slices.ContainsFunc(c, func(o Layer) bool { return o.Name == l.Name }):
			return nil, corrupt("%.200q is its own ancestor", l.Name)
		case len(c) == limits.ChainImages:
			return nil, unsupported("its chain has more than %d images; delete some snapshots of its VM", limits.ChainImages)
		}
		if l.flat { // checking a flat image reads nothing
			if err := l.check(l.stored); err != nil {
				return nil, l.explain(name, err)
			}
		}
		c = append(c, l)
		if l.parent == nil && above != "" {
			return nil, incomplete("%.200q is not among its parents", above)
		} else if l.parent == nil {
			break
		}
		next, err := t.parentOf(l)
		if err != nil {
			return nil, l.explain(name, err)
		}
		l = next
	}
	slices.Reverse(c)
	return c, nil
}

// explain adds the layer's name to an error, unless the layer is the image that the caller has asked for.
func (l Layer) explain(top string, err error) error {
	if err == nil || l.Name == top {
		return err
	}
	return fmt.Errorf("its parent %.200q: %w", l.Name, err)
}

// parentOf opens a layer's parent. Among the possible places, it takes the first file that is still in the state from
// which the child was made.
func (t Tree) parentOf(child Layer) (Layer, error) {
	l, err := child.parent.link()
	if err != nil {
		return Layer{}, err
	}
	names := l.places(path.Dir(child.Name))
	if t.ParentOf != nil && t.ParentOf(child.Name) != "" {
		names = []string{t.ParentOf(child.Name)}
	}
	missing := incomplete("its parent %.200q is missing, or lies outside the share", slices.MaxFunc(l.paths, func(a, b string) int { return len(a) - len(b) }))
	for _, name := range names {
		m, err := t.open(name, l.format)
		switch {
		case errors.Is(err, errNoFile):
		case err != nil:
			return Layer{}, fmt.Errorf("its parent %.200q: %w", name, err)
		case l.ids != nil && (m.id == "" || !slices.Contains(l.ids, m.id)):
			missing = corrupt("%.200q is not the parent that it was made of, or was written to since", name)
		case m.Size > child.Size:
			return Layer{}, unsupported("its parent %.200q is larger; merge them with: qemu-img convert -O qcow2 FILE disk.qcow2", name)
		default:
			return Layer{m, name}, nil
		}
	}
	return Layer{}, missing
}

// places lists where in the tree the parent of a file in dir may be. The recorded path is a path on the other host, so
// it is also tried with more and more of its leading folders removed. That is done only if the format has IDs that tell
// the parent from another file of the same name.
func (l link) places(dir string) (all []string) {
	const maxFolders = 8
	add := func(name string) {
		if fs.ValidPath(name) && name != "." && !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	for _, p := range l.paths {
		if p = strings.ReplaceAll(p, `\`, "/"); p != "" && !path.IsAbs(p) && !strings.Contains(p, ":") {
			add(path.Join(dir, p))
		}
		if p != "" && l.ids != nil {
			add(path.Join(dir, path.Base(p)))
			parts := strings.Split(p, "/")
			for i := max(0, len(parts)-maxFolders); i < len(parts); i++ {
				add(strings.Join(parts[i:], "/"))
			}
		}
	}
	return all
}

// errNoFile says that the main file of an image is missing.
var errNoFile = fmt.Errorf("%w", fs.ErrNotExist)

// open reads the headers of one image.
func (t Tree) open(name string, format Format) (*Image, error) {
	f, err := t.file(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errNoFile
	} else if err != nil {
		return nil, err
	}
	open := readers[format]
	switch format {
	case Raw:
		open = openRaw
	case VMDK:
		head, err := f.read("its header", 0, min(f.size, 1024))
		if err != nil {
			return nil, err
		} else if IsDescriptor(head) {
			return t.openDescribed(path.Dir(name), f)
		} else if !strings.HasPrefix(string(head), sparseMagic) {
			return nil, unsupported("it is neither a VMDK descriptor nor a sparse VMDK image, and may be encrypted")
		}
	}
	if open == nil {
		return nil, unsupported("its format %.20q is not known", format)
	}
	m, err := open(f)
	if err == nil {
		m.stored = f.size
	}
	return m, err
}

func (t Tree) file(name string) (File, error) {
	if !fs.ValidPath(name) {
		return File{}, unsupported("%.200q lies outside the share", name)
	}
	return t.Open(name)
}

func openRaw(f File) (*Image, error) {
	return &Image{Size: f.size, flat: true, walk: func(w *walker) error { return w.plain(0, f) }}, nil
}

// openDescribed reads a VMDK descriptor, and opens its extents.
func (t Tree) openDescribed(dir string, f File) (*Image, error) {
	d, err := readDescriptor(f)
	if err != nil {
		return nil, err
	}
	if t.Extents != nil {
		*t.Extents -= len(d.extents)
		if *t.Extents < 0 {
			return nil, unsupported("the VM's disks have too many extents")
		}
	}
	files, stored := map[string]File{}, uint64(0)
	for _, e := range d.extents {
		if _, known := files[e.name]; known || e.kind == extentZero {
			continue
		}
		if files[e.name], err = t.file(path.Join(dir, e.name)); err != nil {
			return nil, fmt.Errorf("extent %q: %w", e.name, err)
		}
		stored = min(stored+min(files[e.name].size, maxSize), 2*maxSize)
	}
	m, err := joinExtents(d.extents, files)
	if err != nil {
		return nil, err
	}
	m.stored = stored
	return d.describe(m), nil
}
