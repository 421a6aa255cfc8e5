package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"ringo/api/v1"
	"ringo/control/backup"
)

const (
	debianDiskSize = 100 << 30
	debianSector   = 512
	// The filler lies between the partition table and Debian's partition.
	fillerAt   = 1 << 20
	fillerSize = 1 << 30
	debianAt   = fillerAt + fillerSize

	// The VM has no NIC. A wait for one would hold the prompt up for five idle seconds, which flatter any ratio of two boots.
	debianOptions = "quiet cryptomgr.notests systemd.mask=systemd-networkd-wait-online.service"
)

// debianSource is a backup.Source for a VM with the Debian of scripts/debian.sh. So the PC makes its backup, which would take
// an emulated node many minutes.
type debianSource struct {
	name string
	root *io.SectionReader // the file system
	// filled has the filler be random data, in place of zeroes. A restore copies in ascending order, so that keeps it busy, and
	// away from all that the boot needs.
	filled bool
}

func (s debianSource) Open(context.Context, v1.NewExport) (v1.Export, error) {
	x := v1.Export{
		ID: s.name, Made: time.Now().UTC(),
		Text:  fmt.Sprintf("name: %s\nmemory: 768M\ncmdline: %s\nautostart: false\ndisks: [{volume: main/%[1]s}]\n", s.name, debianOptions),
		Disks: []v1.ExportDisk{{Source: "volume main/" + s.name, Size: debianDiskSize, Sector: debianSector}},
	}
	x.Definition.Name = s.name
	return x, nil
}

func (debianSource) Close(context.Context, string) error          { return nil }
func (debianSource) Snapshots(context.Context) ([]string, error)  { return nil, nil }
func (debianSource) DeleteSnapshot(context.Context, string) error { return nil }

func (s debianSource) Read(_ context.Context, _ string, _ v1.ExportDisk, from uint64, _ bool, write backup.WriteFunc) error {
	const pieceSize = 256 << 10
	end := debianAt + uint64(s.root.Size())
	piece := make([]byte, pieceSize)
	for ; from < end; from += pieceSize - from%pieceSize {
		if err := s.fill(piece, from-from%pieceSize); err != nil {
			return err
		}
		if err := write(from, 0, piece[from%pieceSize:]); err != nil {
			return err
		}
	}
	return write(from, debianDiskSize-from, nil)
}

// fill reads a piece of the disk that lies within one of its parts.
func (s debianSource) fill(piece []byte, at uint64) (err error) {
	clear(piece)
	switch {
	case at == 0:
		s.writeMBR(piece)
	case at >= debianAt:
		_, err = s.root.ReadAt(piece, int64(at-debianAt))
	case at >= fillerAt && s.filled:
		var seed [32]byte
		binary.LittleEndian.PutUint64(seed[:], at)
		_, err = rand.NewChaCha8(seed).Read(piece)
	}
	return err
}

func (s debianSource) writeMBR(sector []byte) {
	const firstEntry, typeLinux, signatureAt, signature = 446, 0x83, 510, 0xaa55
	entry := sector[firstEntry:]
	entry[4] = typeLinux
	binary.LittleEndian.PutUint32(entry[8:], debianAt/debianSector)
	binary.LittleEndian.PutUint32(entry[12:], uint32(s.root.Size()/debianSector))
	binary.LittleEndian.PutUint16(sector[signatureAt:], signature)
}
