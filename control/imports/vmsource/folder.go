package vmsource

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/config/vmimport"
	"ringo/internal/limits"
)

// Folder is a share, or a folder on a PC. File names must satisfy fs.ValidPath, and cannot lead out of the folder.
type Folder interface {
	Files
	// Names lists the entries of the subfolder dir.
	Names(ctx context.Context, dir string) ([]string, error)
}

// inFolder is the common part of all sources that consist of files in a Folder.
type inFolder struct {
	Folder
	file, label string
}

func (s inFolder) String() string { return s.label }

// stem returns the name of the source's file without its extension.
func (s inFolder) stem() string { return strings.TrimSuffix(path.Base(s.file), path.Ext(s.file)) }

// readText reads the source's file, up to limit bytes, and converts it to UTF-8.
func (s inFolder) readText(l *loader, limit uint64, toUTF8 func([]byte) ([]byte, error)) ([]byte, error) {
	f, err := l.files.open(s.file)
	if err != nil {
		return nil, err
	}
	if f.Size() > limit {
		return nil, fmt.Errorf("the file is larger than %s", limits.FormatBytes(limit))
	}
	text := make([]byte, f.Size())
	if _, err := io.ReadFull(f.Reader(), text); err != nil {
		return nil, err
	}
	return toUTF8(text)
}

// findLoosely finds a file even if its name differs in case or in the encoding of accents. It returns the actual
// name, or "" if there is no such file.
func (s inFolder) findLoosely(ctx context.Context, name string) (found string) {
	if !fs.ValidPath(name) {
		return ""
	}
	if _, _, err := s.Open(ctx, name); err == nil && path.Dir(name) != "." { // avoid listing the parent folders, which may be large
		return name
	}
	for part := range strings.SplitSeq(name, "/") {
		names, _ := s.Names(ctx, path.Clean(found)) // an unreadable folder counts as empty
		i := slices.Index(names, part)
		if i < 0 {
			i = slices.IndexFunc(names, func(n string) bool { return bundle.SameLetters(n, part) })
		}
		if i < 0 {
			return ""
		}
		found = path.Join(found, names[i])
	}
	return found
}

// hasExtension reports whether a name has one of the extensions. It ignores the ._ files in which macOS stores
// attributes.
func hasExtension(name string, extensions ...string) bool {
	return slices.Contains(extensions, strings.ToLower(path.Ext(name))) && !strings.HasPrefix(path.Base(name), "._")
}

func withExtension(names []string, extensions ...string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(n string) bool { return !hasExtension(n, extensions...) })
}

// IsVMX reports whether name is a .vmx file, or a template's .vmtx file.
func IsVMX(name string) bool { return hasExtension(name, ".vmx", ".vmtx") }

// VMXFiles returns the .vmx files among names. If there are none, it returns the .vmtx files.
func VMXFiles(names []string) []string {
	if found := withExtension(names, ".vmx"); len(found) > 0 {
		return found
	}
	return withExtension(names, ".vmtx")
}

// Find returns the source for a file or folder on a share. It recognizes the hypervisor by the file names.
func Find(ctx context.Context, share Folder, name, label string) (Source, error) {
	if !fs.ValidPath(name) {
		return nil, errors.New("the path has . or .. in it, or an empty name")
	}
	at := inFolder{share, name, label}
	switch {
	case IsVMX(name):
		return &vmx{at, vmimport.UnicodeOnly, limits.NodeVMXFile, true}, nil
	case hasExtension(name, ".conf"):
		return &proxmoxVM{at}, nil
	case hasExtension(name, hyperVImages...) || strings.Contains(path.Base(name), "*"):
		return &hyperV{at, path.Dir(name), path.Base(name)}, nil
	}
	names, err := share.Names(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("expected a folder, or a .vmx, .conf or .vhdx file: %w", err)
	}
	for _, found := range [][]string{VMXFiles(names), withExtension(names, ".conf")} {
		if len(found) > 1 {
			return nil, fmt.Errorf("the folder has %d VMs, such as %.80q; name the file to import", len(found), found[0])
		} else if len(found) == 1 {
			return Find(ctx, share, path.Join(name, found[0]), label)
		}
	}
	if i := slices.IndexFunc(names, func(n string) bool { return strings.EqualFold(n, "Virtual Hard Disks") }); i >= 0 {
		return &hyperV{at, path.Join(name, names[i]), ""}, nil
	} else if len(withExtension(names, hyperVImages...)) > 0 {
		return &hyperV{at, name, ""}, nil
	}
	return nil, errors.New("the folder has no .vmx file, no .conf file of Proxmox VE, and no disk of Hyper-V")
}
