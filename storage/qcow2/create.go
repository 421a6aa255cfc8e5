package qcow2

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"ringo/storage/block"
	"ringo/storage/layer"
)

// New describes the image that Create makes.
type New struct {
	Size        uint64
	ClusterBits uint32 // 0: 16, clusters of 64 KiB
	Backing     string // name of the backing file, if any
	Format      string // its format, raw or qcow2
}

// Create makes an empty image of version 3 on a disk, whose content is lost.
// Its refcount table is for all of the disk.
func Create(d block.Disk, n New) error {
	if n.ClusterBits == 0 {
		n.ClusterBits = 16
	}
	info := d.Info()
	m := &Image{below: d, disk: info.Size}
	m.fields = fields{
		Magic: [4]byte([]byte(magic)), Version: 3, ClusterBits: min(max(n.ClusterBits, 9), 21), Size: n.Size, RefcountOrder: 4, Length: lengthV3,
	}
	m.covered = m.cluster() * (m.cluster() / 8)
	up := func(n, unit uint64) uint64 { return (n + unit - 1) / unit }
	blocks := up(m.disk/m.cluster(), m.perBlock())
	m.RefcountOffset, m.RefcountClusters = m.cluster(), uint32(max(1, up(blocks*8, m.cluster())))
	m.L1Offset, m.L1Size = m.RefcountOffset+uint64(m.RefcountClusters)*m.cluster(), uint32(min(up(n.Size, m.covered), maxTableBytes))
	if n.ClusterBits != m.ClusterBits || m.check(info) != nil {
		return fmt.Errorf("a disk of %d bytes cannot take a qcow2 image of %d bytes with clusters of 2^%d", m.disk, n.Size, n.ClusterBits)
	}
	head, err := m.format(n)
	if err != nil {
		return err
	}
	used := m.L1Offset + up(uint64(m.L1Size)*8, m.cluster())*m.cluster()
	if err := layer.Clear(d, 0, min(used, m.disk/uint64(info.Sector)*uint64(info.Sector))); err != nil {
		return err
	}
	if err := m.loadRefs(); err != nil {
		return err
	}
	counts := make(refCounter, used/m.cluster())
	counts.add(m, 0, used)
	if err := m.setRefcounts(counts); err != nil {
		return err
	}
	if err := block.WriteAt(d, head, 0); err != nil {
		return err
	}
	return block.Sync(d)
}

// format returns the first cluster.
func (m *Image) format(n New) ([]byte, error) {
	var ext, b bytes.Buffer
	if n.Backing != "" {
		_ = binary.Write(&ext, binary.BigEndian, [2]uint32{extBacking, uint32(len(n.Format))}) // a Buffer never fails
		ext.WriteString(n.Format)
		ext.Write(make([]byte, -len(n.Format)&7))
		ext.Write(make([]byte, 8))
		m.BackingOffset, m.BackingSize = uint64(lengthV3+ext.Len()), uint32(len(n.Backing))
		ext.WriteString(n.Backing)
	}
	_ = binary.Write(&b, binary.BigEndian, m.fields)
	b.Write(ext.Bytes())
	if uint64(b.Len()) > m.cluster() || len(n.Backing) > 1023 {
		return nil, fmt.Errorf("the backing file's name has %d bytes, which is too long", len(n.Backing))
	}
	return append(b.Bytes(), make([]byte, m.cluster()-uint64(b.Len()))...), nil
}

// Room is how large the disk under an image must be so that all of the image can
// be written.
func Room(d block.Disk) (uint64, error) {
	h, err := readHeader(d)
	if err != nil {
		return 0, err
	}
	up := func(n, unit uint64) uint64 { return (n + unit - 1) / unit }
	clusters := up(d.Info().Size, h.cluster()) + up(h.Size, h.cluster()) + up(h.Size, h.cluster()*h.cluster()/8)
	// Refcount blocks, a new table of them, and the table's own.
	blocks := up(clusters, h.cluster()*8>>h.RefcountOrder-1) + 2
	return (clusters + blocks + 2*up(blocks*8, h.cluster()) + 2) * h.cluster(), nil
}
