package checkpoint

import (
	"bytes"
	"fmt"

	"ringo/memory"
	"ringo/storage/block"
	"ringo/storage/layer"
	"ringo/storage/sector512"
)

// File is a checkpoint on a disk.
type File struct {
	About
	disk  block.Disk
	disks map[int]uint64 // where each begins
	end   uint64

	out       *layer.Stream
	untouched uint64 // nothing was written from this offset on
}

// New begins a checkpoint. The disk must hold only zeroes.
func New(d block.Disk, a About) *File {
	if d.Info().Sector > sector512.Sector { // disks that lie in memory have such sectors
		d = sector512.New(d)
	}
	f := &File{About: a, disk: d, out: layer.NewStream(d)}
	f.disks, f.end = a.diskOffsets()
	return f
}

// Open opens a complete checkpoint.
func Open(d block.Disk) (*File, error) {
	a, err := read(d)
	if err != nil {
		return nil, err
	}
	return New(d, *a), nil
}

// gap is zeroes for the gaps between pieces. A longer gap may cover a whole extent, which then takes no space.
var gap [64<<10 - page]byte

// write has a piece written. An error may be reported by a later call, at the latest by Finish.
//
// A guest's memory is dotted with pages of zeroes, which are left out. Writing these too keeps the writes long.
func (f *File) write(p []byte, at uint64) error {
	if at > f.untouched && at-f.untouched <= uint64(len(gap)) {
		if err := f.out.WriteAt(gap[:at-f.untouched], f.untouched); err != nil {
			return err
		}
	}
	f.untouched = max(f.untouched, at+uint64(len(p)))
	return f.out.WriteAt(p, at)
}

// Memory takes a piece of the VM's memory.
func (f *File) Memory(at memory.GPA, p []byte) error {
	if end := uint64(at) + uint64(len(p)); end < uint64(at) || end > f.memoryEnd() {
		return fmt.Errorf("memory at %#x: %w", uint64(at), block.ErrRange)
	}
	return f.write(p, memoryAt+uint64(at))
}

// ZeroMemory says that a range is zeros, whatever came before.
func (f *File) ZeroMemory(at memory.GPA, n uint64) error { return f.zero(memoryAt+uint64(at), n) }

// Disk takes a piece of a disk that lies in memory.
func (f *File) Disk(i int, at uint64, p []byte) error {
	if _, ok := f.disks[i]; !ok || at+uint64(len(p)) > f.Disks[i] {
		return fmt.Errorf("disk %d at %#x: %w", i, at, block.ErrRange)
	}
	return f.write(p, f.disks[i]+at)
}

// ZeroDisk makes a range of disk i read as zeroes.
func (f *File) ZeroDisk(i int, at, n uint64) error { return f.zero(f.disks[i]+at, n) }

func (f *File) zero(at, n uint64) error {
	if err := f.out.Wait(); err != nil {
		return err
	}
	return block.Do(f.disk, &block.Request{Op: block.WriteZeroes, Offset: at, Length: n, Unmap: true})
}

// Finish writes the state, and then the header.
func (f *File) Finish(state []byte) error {
	if err := f.out.Wait(); err != nil {
		return err
	}
	if len(state) > memoryAt-stateAt {
		return fmt.Errorf("the VM's state is too large to be kept: %d bytes", len(state))
	}
	f.State = uint64(len(state))
	if len(state) > 0 {
		if err := block.WriteAt(f.disk, append(bytes.Clone(state), make([]byte, -len(state)&4095)...), stateAt); err != nil {
			return err
		}
	}
	return f.WriteHeader()
}

// WriteHeader flushes the content, and then writes the header with About.
func (f *File) WriteHeader() error {
	b, err := f.Header()
	if err == nil {
		err = block.Sync(f.disk)
	}
	if err == nil {
		err = block.WriteAt(f.disk, b, 0)
	}
	if err == nil {
		err = block.Sync(f.disk)
	}
	return err
}

// Content receives the data of Restore. Memory that is left out is zeros. Disks come in full, since
// their earlier content is undefined.
type Content interface {
	Memory(at memory.GPA, p []byte) error
	Disk(i int, at uint64, p []byte) error
	ZeroDisk(i int, at, n uint64) error
}

// Restore loads memory and disks, and returns the state. progress gets the bytes read so far.
func (f *File) Restore(to Content, progress func(done uint64) error) (state []byte, err error) {
	done := uint64(0)
	read := func(from, size uint64, give func(at uint64, p []byte) error) error {
		buf, blank := make([]byte, align), make([]byte, align)
		for at := uint64(0); at < size; at += align {
			next, _ := f.disk.NextData(from + at) // memory has a large gap
			if at = max(at, (max(next, from)-from)/align*align); at >= size {
				break
			}
			p := buf[:min(align, size-at)]
			if err := block.ReadAt(f.disk, p, from+at); err != nil {
				return err
			}
			if !bytes.Equal(p, blank[:len(p)]) {
				if err := give(at, p); err != nil {
					return err
				}
				done += uint64(len(p))
			}
			if err := progress(done); err != nil {
				return err
			}
		}
		return nil
	}
	err = read(memoryAt, f.memoryEnd(), func(at uint64, p []byte) error { return pages(at, p, to.Memory) })
	for i, at := range f.disks {
		end := uint64(0) // of what was given
		zeroUpTo := func(at uint64) error {
			if at == end {
				return nil
			}
			return to.ZeroDisk(i, end, at-end)
		}
		if err == nil {
			err = read(at, f.Disks[i], func(at uint64, p []byte) error {
				if err := zeroUpTo(at); err != nil {
					return err
				}
				end = at + uint64(len(p))
				return to.Disk(i, at, p)
			})
		}
		if err == nil {
			err = zeroUpTo(f.Disks[i])
		}
	}
	if err != nil {
		return nil, err
	}
	state = make([]byte, (f.State+4095)&^4095)
	err = block.ReadAt(f.disk, state, stateAt)
	return state[:f.State], err
}

const page = 4096

// pages gives those runs of pages that are not zeros, so that memory which the VM has never
// touched stays untouched.
func pages(at uint64, p []byte, give func(memory.GPA, []byte) error) error {
	var blank [page]byte
	for i := 0; i < len(p); {
		n := 0
		for i+n < len(p) && !bytes.Equal(p[i+n:i+n+page], blank[:]) {
			n += page
		}
		if n == 0 {
			i += page
			continue
		}
		if err := give(memory.GPA(at+uint64(i)), p[i:i+n]); err != nil {
			return err
		}
		i += n
	}
	return nil
}
