package backuptest

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/storage/sparse"
)

// Block is the unit in which a Disk is written, and in which its changes are known.
const Block = 4 << 10

// Disk has a seed for each block that is not zeroes, from which Fill makes its content.
type Disk struct {
	Size   uint64
	Blocks map[uint64]uint64 // by their numbers
}

// Fill makes the content of a block. An odd seed gives data that cannot be compressed.
func Fill(p []byte, seed uint64) {
	for i, x := 0, seed; i < len(p); i += 8 {
		if seed%2 == 1 {
			x += 0x9e3779b97f4a7c15
			x = (x ^ x>>31) * 0xbf58476d1ce4e5b9
		}
		binary.LittleEndian.PutUint64(p[i:], x)
	}
}

func (d Disk) clone() Disk { return Disk{d.Size, maps.Clone(d.Blocks)} }

// Compare fails unless a reader has the disk's content, and maps all its data.
func (d Disk) Compare(r interface {
	io.ReaderAt
	sparse.Mapped
}) error {
	found, want, buffer := 0, make([]byte, Block), make([]byte, 16*Block)
	for start, length := r.NextData(0); length > 0; start, length = r.NextData(start + length) {
		for at := start; at < start+length; at += uint64(len(buffer)) {
			got := buffer[:min(uint64(len(buffer)), start+length-at)]
			if _, err := r.ReadAt(got, int64(at)); err != nil {
				return err
			}
			for n := at / Block; len(got) > 0; n, got = n+1, got[Block:] {
				Fill(want, d.Blocks[n])
				if !bytes.Equal(want, got[:Block]) {
					return fmt.Errorf("block %d differs", n)
				} else if d.Blocks[n] != 0 {
					found++
				}
			}
		}
	}
	if found != len(d.Blocks) {
		return fmt.Errorf("%d of %d blocks are there", found, len(d.Blocks))
	}
	return nil
}

// VM is a backup.Source with one disk. Any goroutine may use it.
type VM struct {
	name string

	mu        sync.Mutex // guards what follows
	disk      Disk
	instants  map[v1.SnapshotRef]Disk // of all snapshots that it has ever had
	snapshots []v1.SnapshotRef
	exports   map[string]export
	made      time.Time
	opened    int
	read      uint64
}

type export struct {
	disk, base Disk
}

// NewVM makes one whose disk is zeroes.
func NewVM(name string, size uint64) *VM {
	return &VM{name: name, disk: Disk{size, map[uint64]uint64{}}, instants: map[v1.SnapshotRef]Disk{}, exports: map[string]export{}}
}

// Clone returns a VM with the same past.
func (v *VM) Clone() *VM {
	v.mu.Lock()
	defer v.mu.Unlock()
	return &VM{name: v.name, disk: v.disk.clone(), instants: maps.Clone(v.instants), snapshots: slices.Clone(v.snapshots), exports: map[string]export{}, made: v.made}
}

// Engine returns an engine that backs up the VM.
func (v *VM) Engine(to backup.Destination) backup.Engine {
	return backup.Engine{From: v, To: to, VM: v.name, Origin: "office"}
}

// Write fills count blocks from first on with content derived from seed. Seed 0 writes zeroes.
func (v *VM) Write(first, count, seed uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for n := first; n < min(first+count, v.disk.Size/Block); n++ {
		v.disk.Blocks[n] = seed + n<<32
		if seed == 0 {
			delete(v.disk.Blocks, n)
		}
	}
}

// Resize changes the disk's size.
func (v *VM) Resize(size uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.disk.Size = size
	maps.DeleteFunc(v.disk.Blocks, func(n, _ uint64) bool { return n >= size/Block })
}

// LoseSnapshots deletes all snapshots.
func (v *VM) LoseSnapshots() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.snapshots = nil
}

// Instant returns the disk as it was for a backup.
func (v *VM) Instant(b *backup.Backup) Disk {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.instants[b.VM.Snapshot]
}

// TakeRead returns the bytes of data that were read since the last call.
func (v *VM) TakeRead() (n uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	n, v.read = v.read, 0
	return n
}

// Open implements backup.Source.
func (v *VM) Open(_ context.Context, n v1.NewExport) (v1.Export, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	ref := n.Resume
	if ref.Name == "" {
		if v.made = v.made.Add(time.Millisecond); v.made.Before(time.Now()) {
			v.made = time.Now().UTC()
		}
		ref = v1.SnapshotRef{Name: fmt.Sprint(v1.BackupSnapshot, n.Owner, len(v.instants)), ID: v.made.Format(time.RFC3339Nano)}
		v.instants[ref], v.snapshots = v.disk.clone(), append(v.snapshots, ref)
	} else if !slices.Contains(v.snapshots, ref) {
		return v1.Export{}, backup.ErrSnapshotGone
	}
	v.opened++
	x := v1.Export{ID: fmt.Sprint(v.opened), Snapshot: ref, Resumable: true, Text: "name: " + v.name + "\n"}
	x.Made, _ = time.Parse(time.RFC3339Nano, ref.ID)
	x.Definition.Name = v.name
	e := export{disk: v.instants[ref]}
	x.Disks = []v1.ExportDisk{{Source: "volume main/" + v.name, Size: e.disk.Size, Sector: Block}}
	if slices.Contains(v.snapshots, n.Base) {
		e.base, x.Disks[0].Extent = v.instants[n.Base], Block
	}
	v.exports[x.ID] = e
	return x, nil
}

// Close implements backup.Source.
func (v *VM) Close(_ context.Context, id string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if _, ok := v.exports[id]; !ok {
		return errors.New("there is no such export")
	}
	delete(v.exports, id)
	return nil
}

// Read implements backup.Source.
func (v *VM) Read(_ context.Context, id string, _ v1.ExportDisk, from uint64, changes bool, write backup.WriteFunc) error {
	v.mu.Lock()
	e := v.exports[id]
	v.mu.Unlock()
	var blocks []uint64
	for n, seed := range e.disk.Blocks {
		if n >= from/Block && (!changes || seed != e.base.Blocks[n]) {
			blocks = append(blocks, n)
		}
	}
	for n := range e.base.Blocks {
		if changes && n >= from/Block && n < e.disk.Size/Block && e.disk.Blocks[n] == 0 {
			blocks = append(blocks, n)
		}
	}
	slices.Sort(blocks)
	data := make([]byte, Block)
	for _, n := range blocks {
		var err error
		Fill(data, e.disk.Blocks[n])
		if e.disk.Blocks[n] == 0 {
			err = write(n*Block, Block, nil)
		} else if changes {
			err = write(n*Block, 0, data)
		} else {
			err = write(from, n*Block-from, data)
		}
		v.mu.Lock()
		v.read += Block
		v.mu.Unlock()
		from = (n + 1) * Block
		if err != nil {
			return err
		}
	}
	if changes || from == e.disk.Size {
		return nil
	}
	return write(from, e.disk.Size-from, nil)
}

// Snapshots implements backup.Source.
func (v *VM) Snapshots(context.Context) (names []string, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, s := range v.snapshots {
		names = append(names, s.Name)
	}
	return names, nil
}

// DeleteSnapshot implements backup.Source.
func (v *VM) DeleteSnapshot(_ context.Context, name string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.snapshots = slices.DeleteFunc(v.snapshots, func(s v1.SnapshotRef) bool { return s.Name == name })
	return nil
}
