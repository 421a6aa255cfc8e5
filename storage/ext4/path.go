package ext4

import (
	"fmt"
	"io"
	"strings"

	"ringo/internal/limits"
)

// Limits of a path.
const (
	maxLinks  = limits.Ext4Links // symbolic links that are followed
	maxTarget = 4096
	maxSteps  = 1000
)

// Open opens a file by its path from the root of the file system. Symbolic links are
// followed, as if that were the root of all.
func (f *FS) Open(path string) (*File, error) {
	i, err := f.find(path)
	if err == nil && i.kind() != modeFile {
		err = fmt.Errorf("%w: it is no ordinary file", ErrAbsent)
	}
	var file *File
	if err == nil {
		file, err = f.open(i)
	}
	if err != nil {
		return nil, fmt.Errorf("%.200q: %w", path, err)
	}
	return file, nil
}

// List returns the names in a directory, without "." and "..".
func (f *FS) List(path string) ([]string, error) {
	var names []string
	i, err := f.find(path)
	if err == nil {
		err = f.each(i, func(e entry) bool {
			if e.name != "." && e.name != ".." {
				names = append(names, e.name)
			}
			return len(names) > maxNames
		})
	}
	if err == nil && len(names) > maxNames {
		err = fmt.Errorf("%w: a folder with more than %d names", ErrLimit, maxNames)
	}
	if err != nil {
		return nil, fmt.Errorf("%.200q: %w", path, err)
	}
	return names, nil
}

// find resolves a path.
func (f *FS) find(path string) (*inode, error) {
	i, err := f.inode(rootInode)
	above := []*inode{}
	links, steps := 0, 0
	for rest := path; err == nil; {
		var name string
		if name, rest = next(rest); name == "" {
			return i, nil
		}
		steps++
		if steps > maxSteps {
			return nil, fmt.Errorf("%w: a path of more than %d parts", ErrLimit, maxSteps)
		}
		if name == ".." {
			if len(above) > 0 {
				i, above = above[len(above)-1], above[:len(above)-1]
			}
			continue
		}
		var to *inode
		if to, err = f.child(i, name); err != nil {
			return nil, err
		}
		if to.kind() != modeSymlink {
			above, i = append(above, i), to
			continue
		}
		links++
		if links > maxLinks {
			return nil, fmt.Errorf("%w: more than %d symbolic links; do they lead in a circle?", ErrAbsent, maxLinks)
		}
		var target string
		if target, err = f.target(to); err != nil {
			return nil, err
		}
		if strings.HasPrefix(target, "/") && len(above) > 0 {
			i, above = above[0], nil
		}
		rest = target + "/" + rest
	}
	return nil, err
}

// next takes the first name off a path.
func next(path string) (name, rest string) {
	for path != "" {
		name, path, _ = strings.Cut(path, "/")
		if name != "" && name != "." {
			return name, path
		}
	}
	return "", ""
}

// child finds a name in a directory.
func (f *FS) child(i *inode, name string) (*inode, error) {
	number := uint32(0)
	err := f.each(i, func(e entry) bool {
		if e.name == name {
			number = e.number
		}
		return number != 0
	})
	if err != nil {
		return nil, err
	}
	if number == 0 {
		return nil, ErrAbsent
	}
	return f.inode(number)
}

// target is where a symbolic link leads.
func (f *FS) target(i *inode) (string, error) {
	if i.size > maxTarget {
		return "", fmt.Errorf("%w: a symbolic link of %d bytes", ErrDamaged, i.size)
	}
	file, err := f.open(i)
	if err != nil {
		return "", err
	}
	b := make([]byte, i.size)
	if _, err := file.ReadAt(b, 0); err != nil && err != io.EOF {
		return "", err
	}
	return string(b), nil
}
