package bundle

import (
	"bufio"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
)

// File is a file to put into a bundle, or one that was found in it.
type File struct {
	Name string // relative to the bundle's root, with slashes
	Data []byte
}

// Write writes an archive of the files in the order given. The bytes depend
// on names and contents alone, so equal files make equal bundles.
func Write(w io.Writer, files []File) error {
	seen := map[string]bool{}
	out := &recordWriter{w: bufio.NewWriter(w)}
	for i, f := range files {
		name := cleanName(f.Name)
		switch {
		case name == "" || name == newcTrailer || len(name)+1 > maxName || strings.ContainsRune(name, 0):
			return fmt.Errorf("%w: a file cannot have the name %q", ErrArchive, f.Name)
		case seen[name]:
			return fmt.Errorf("%w: file %q is there twice", ErrArchive, name)
		case uint64(len(f.Data)) > math.MaxUint32:
			return fmt.Errorf("%w: file %q has %d bytes, a cpio archive takes at most %d", ErrArchive, name, len(f.Data), uint32(math.MaxUint32))
		}
		seen[name] = true
		mode := uint32(0o644)
		if name == KeysName {
			mode = 0o600
		}
		out.record(uint32(i+1), name, modeFile|mode, f.Data)
	}
	out.record(0, newcTrailer, 0, nil)
	return out.flush()
}

// recordWriter keeps the first error and the offset that padding needs.
type recordWriter struct {
	w   *bufio.Writer
	off int
	err error
}

func (o *recordWriter) record(ino uint32, name string, mode uint32, data []byte) {
	var f [newcFields]uint32
	f[newcIno] = ino
	f[newcMode] = mode
	f[newcNLink] = 1
	f[newcFileSize] = uint32(len(data))
	f[newcNameSize] = uint32(len(name) + 1)
	header := []byte(newcMagic)
	for _, v := range f {
		header = fmt.Appendf(header, "%08X", v)
	}
	o.write(header)
	o.write([]byte(name + "\x00"))
	o.pad()
	o.write(data)
	o.pad()
}

func (o *recordWriter) write(p []byte) {
	if o.err != nil {
		return
	}
	var n int
	n, o.err = o.w.Write(p)
	o.off += n
}

func (o *recordWriter) pad() {
	var zero [4]byte
	o.write(zero[:align4(o.off)-o.off])
}

func (o *recordWriter) flush() error {
	if o.err != nil {
		return o.err
	}
	return o.w.Flush()
}

// Make builds a bundle from the text of ringo.yaml. It calls read for each file that the text
// names, and checks the result as Parse does. The files that more returns for the parsed bundle
// come last.
func Make(w io.Writer, config []byte, read func(name string) ([]byte, error), more ...func(*Bundle) (File, error)) error {
	d := decoder{}
	b := d.bundle(config)
	if len(d.problems) > 0 {
		return d.failure()
	}
	files := []File{{Name: ConfigName, Data: config}}
	has := func(name string) bool {
		return slices.ContainsFunc(files, func(have File) bool { return have.Name == name })
	}
	var missing Problems
	for i := range b.VMs {
		for _, f := range b.VMs[i].files() {
			if has(f.name) {
				continue
			}
			data, err := read(f.name)
			var below []File
			if err == nil && f.image {
				below, err = readBacking(f.name, data, read)
			}
			if err != nil {
				missing = append(missing, b.VMs[i].Problem(f.key, ErrNoFile, "%v", err))
				continue
			}
			for _, x := range append([]File{{Name: f.name, Data: data}}, below...) {
				if !has(x.Name) {
					files = append(files, x)
				}
			}
		}
	}
	if len(missing) > 0 {
		return missing.sortAndCut(0)
	}
	for _, f := range more {
		file, err := f(b)
		if err != nil {
			return err
		}
		files = append(files, file)
	}
	return Write(w, files)
}

// named is a file that a key of a VM names.
type named struct {
	key, name string
	image     bool // it may be a qcow2 image, which may need other files
}

// Files returns the names of the files of the bundle that the VM needs.
func (v *VM) Files() []string {
	var list []string
	for _, f := range v.files() {
		list = append(list, f.name)
	}
	return list
}

// files lists the files of the bundle that the VM's definition names.
func (v *VM) files() []named {
	list := slices.DeleteFunc(v.boots(), func(f named) bool { return strings.HasPrefix(f.name, onVolume) })
	for _, d := range v.Disks {
		if d.Image != "" {
			list = append(list, named{"disks", d.Image, d.Format != FormatRaw})
		}
	}
	for _, c := range v.CDROMs {
		if c.Image != "" {
			list = append(list, named{key: "cdroms", name: c.Image})
		}
	}
	if c := v.CloudInit; c != nil {
		for _, d := range []Document{c.UserData, c.MetaData, c.NetworkConfig} {
			if d.File != "" {
				list = append(list, named{key: "cloud-init", name: d.File})
			}
		}
	}
	return list
}
