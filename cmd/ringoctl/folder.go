package main

import (
	"context"
	"fmt"
	"os"

	"ringo/storage/diskimage"
)

// folder opens the files that an untrusted descriptor names. No name or link leads out of it.
type folder struct {
	ctx   context.Context // ends the reads of the files
	path  string
	files []*os.File
}

func (d *folder) open(name string) (diskimage.File, error) {
	if err := d.ctx.Err(); err != nil {
		return diskimage.File{}, err
	}
	root, err := os.OpenRoot(d.path)
	if err != nil {
		return diskimage.File{}, err
	}
	defer root.Close()
	info, err := root.Stat(name)
	if err != nil {
		return diskimage.File{}, err
	}
	if !info.Mode().IsRegular() {
		return diskimage.File{}, fmt.Errorf("%q is not a regular file", name)
	}
	f, err := root.Open(name)
	if err != nil {
		return diskimage.File{}, err
	}
	d.files = append(d.files, f)
	return diskimage.NewFile(cancelableFile{d.ctx, f}, uint64(info.Size())), nil
}

func (d *folder) close() {
	for _, f := range d.files {
		f.Close()
	}
}
