package state

import (
	"bytes"
	"fmt"

	"ringo/api/errcode"
	"ringo/machine"
	"ringo/memory"
	"ringo/snapshot"
	"ringo/storage/block"
)

// schemaDisk is an extent of a RAM disk. Each RAM disk has at least one, which may be empty.
var schemaDisk = snapshot.Schema{Name: "disk", Version: 1}

// ErrConfig says that a snapshot does not fit the VM's definition. It is hv.ErrConfig.
var ErrConfig = errcode.Fallback(errcode.Conflict.New("bad VM definition", ""))

// localDisk is a RAM disk, whose content is part of a snapshot.
type localDisk struct {
	name string
	disk block.Disk
	size uint64
	done uint64 // bytes that are restored
	seen bool   // the stream had an extent of it
}

// ramDisks saves and restores the RAM disks of a VM.
type ramDisks []*localDisk

// ramDisksOf finds the VM's writable RAM disks. A read-only one comes from the bundle, which the
// restoring node has too.
func ramDisksOf(backends *machine.Backends) (all ramDisks) {
	if backends == nil {
		return nil
	}
	for i, d := range backends.Disks {
		if info := d.Info(); d.InMemory && !info.ReadOnly {
			all = append(all, &localDisk{name: fmt.Sprintf("disk%d", i), disk: d.Disk, size: info.Size})
		}
	}
	return all
}

// save writes the nonzero pages of the RAM disks. They follow guest memory in the stream.
func (r ramDisks) save(w *snapshot.Writer) error {
	buf := make([]byte, Piece)
	for _, d := range r {
		if err := d.save(w, 0, nil); err != nil {
			return err
		}
		for at := uint64(0); at < d.size; at += Piece {
			p := buf[:min(Piece, d.size-at)]
			if err := block.ReadAt(d.disk, p, at); err != nil {
				return fmt.Errorf("%s: %w", d.name, err)
			}
			if err := NonzeroRuns(p, func(off int, run []byte) error { return d.save(w, at+uint64(off), run) }); err != nil {
				return err
			}
		}
	}
	return nil
}

func (d *localDisk) save(w *snapshot.Writer, at uint64, p []byte) error {
	e := snapshot.NewEncoder(schemaDisk)
	e.Uint64("size", d.size)
	e.Uint64("offset", at)
	e.Bytes("content", p)
	payload, err := e.Payload()
	if err != nil {
		return err
	}
	return w.Section(&snapshot.Section{Schema: schemaDisk, Instance: d.name, Repeat: true, Payload: payload})
}

// take restores one extent. A disk's extents must arrive in ascending order.
func (r ramDisks) take(s *snapshot.Section) error {
	dec := s.Decoder()
	size, at, p := dec.Uint64("size"), dec.Uint64("offset"), dec.Bytes("content", int(Piece))
	if err := dec.Done(); err != nil {
		return err
	}
	for _, d := range r {
		if d.name != s.Instance {
			continue
		}
		if size != d.size {
			return fmt.Errorf("%w: %s has %d bytes in the snapshot and %d here", ErrConfig, d.name, size, d.size)
		}
		if at < d.done || at > size || uint64(len(p)) > size-at {
			return fmt.Errorf("%w: %d bytes at %d of %s follow what ends at %d", snapshot.ErrCorrupt, len(p), at, d.name, d.done)
		}
		d.seen = true
		if err := d.write(at, p); err != nil {
			return fmt.Errorf("%s: %w", d.name, err)
		}
		return nil
	}
	return fmt.Errorf("%w: %s lies in memory in the snapshot, and not here", ErrConfig, s.Instance)
}

// end completes the disks, once the stream has ended.
func (r ramDisks) end() error {
	for _, d := range r {
		if !d.seen {
			return fmt.Errorf("%w: %s lies in memory here, and the snapshot does not have its content", ErrConfig, d.name)
		}
		if err := d.write(d.size, nil); err != nil {
			return fmt.Errorf("%s: %w", d.name, err)
		}
	}
	return nil
}

// write stores p at offset at, and zeroes the gap since the previous extent. It skips pages that
// the disk's base image in the bundle has already, so that they take no memory.
func (d *localDisk) write(at uint64, p []byte) error {
	if at > d.done {
		zeroes := &block.Request{Op: block.WriteZeroes, Offset: d.done, Length: at - d.done, Unmap: true}
		if err := block.Do(d.disk, zeroes); err != nil {
			return err
		}
	}
	d.done = at + uint64(len(p))
	have := make([]byte, memory.Page4K)
	for ; len(p) > 0; at += uint64(len(have)) {
		have = have[:min(len(have), len(p))]
		if err := block.ReadAt(d.disk, have, at); err != nil {
			return err
		}
		if !bytes.Equal(have, p[:len(have)]) {
			if err := block.WriteAt(d.disk, p[:len(have)], at); err != nil {
				return err
			}
		}
		p = p[len(have):]
	}
	return nil
}
