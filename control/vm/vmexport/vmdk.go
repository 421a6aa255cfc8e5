package vmexport

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"fmt"
	"io"
	"math"
)

const (
	sector       = 512
	grainSectors = grainSize / sector
	gtLength     = 512 // grains of a grain table
	// MaxVMDK is the size of the largest disk in such an image.
	MaxVMDK = 2 << 40
)

// Types of markers.
const (
	markerEnd = iota
	markerTable
	markerDirectory
	markerFooter
)

// vmdk is a stream-optimized extent with its descriptor. It keeps the first error of its output.
type vmdk struct {
	to        io.Writer
	size      uint64
	sectors   uint64 // written so far
	err       error
	directory []byte
	gt        []byte // nil while it is empty
	table     uint64 // its number
	packed    bytes.Buffer
	zip       *zlib.Writer
}

// NewVMDK begins a stream-optimized image of at most MaxVMDK bytes.
func NewVMDK(to io.Writer, size uint64) *Image { return newVMDK(to, size, zlib.BestSpeed) }

// NewUncompressedVMDK is NewVMDK with deflate's stored blocks, which cost next to no CPU time.
func NewUncompressedVMDK(to io.Writer, size uint64) *Image {
	return newVMDK(to, size, zlib.NoCompression)
}

func newVMDK(to io.Writer, size uint64, level int) *Image {
	v := &vmdk{to: to, size: size, directory: make([]byte, 4*units(size, gtLength*grainSize))}
	v.zip, _ = zlib.NewWriterLevel(nil, level) // the level is valid
	v.add(v.header(math.MaxUint64))
	descriptor := make([]byte, grainSize-sector)
	copy(descriptor, fmt.Sprintf("# Disk DescriptorFile\nversion=1\nCID=7e5b80a7\nparentCID=ffffffff\ncreateType=\"streamOptimized\"\n\n"+
		"RW %d SPARSE \"disk.vmdk\"\n\nddb.virtualHWVersion = \"4\"\nddb.adapterType = \"lsilogic\"\n"+
		"ddb.geometry.cylinders = \"%d\"\nddb.geometry.heads = \"255\"\nddb.geometry.sectors = \"63\"\n", size/sector, min(size/sector/255/63, 65535)))
	v.add(descriptor)
	return &Image{format: v}
}

func (v *vmdk) header(directoryAt uint64) []byte {
	h, le := make([]byte, sector), binary.LittleEndian
	copy(h, "KDMV")
	le.PutUint32(h[4:], 3)
	le.PutUint32(h[8:], 1|1<<16|1<<17) // the newline test, compression and markers
	le.PutUint64(h[12:], v.size/sector)
	le.PutUint64(h[20:], grainSectors)
	le.PutUint64(h[28:], 1) // the descriptor's offset and size
	le.PutUint64(h[36:], 20)
	le.PutUint32(h[44:], gtLength)
	le.PutUint64(h[56:], directoryAt)
	le.PutUint64(h[64:], grainSectors) // where the grains begin
	copy(h[73:], "\n \r\n")
	le.PutUint16(h[77:], 1) // deflate
	return h
}

// add appends whole sectors, and returns the number of the first.
func (v *vmdk) add(data []byte) (at uint64) {
	data = append(data, make([]byte, -len(data)&(sector-1))...)
	at, v.sectors = v.sectors, v.sectors+uint64(len(data))/sector
	if v.err == nil && v.sectors > math.MaxUint32 {
		v.err = fmt.Errorf("a VMDK image has at most %d bytes", uint64(MaxVMDK))
	}
	if v.err == nil {
		_, v.err = v.to.Write(data)
	}
	return at
}

// addMarked appends metadata behind its marker.
func (v *vmdk) addMarked(kind uint32, data []byte) (at uint64) {
	marker := binary.LittleEndian.AppendUint64(nil, units(uint64(len(data)), sector))
	v.add(binary.LittleEndian.AppendUint32(append(marker, 0, 0, 0, 0), kind))
	return v.add(data)
}

func (v *vmdk) grain(number uint64, data []byte) error {
	if number/gtLength != v.table {
		v.flushTable()
	}
	if v.gt == nil {
		v.gt, v.table = make([]byte, 4*gtLength), number/gtLength
	}
	const markerSize = 12
	v.packed.Reset()
	v.packed.Write(make([]byte, markerSize))
	v.zip.Reset(&v.packed)
	_, _ = v.zip.Write(data[:min(grainSize, v.size-number*grainSize)]) // a bytes.Buffer takes all
	_ = v.zip.Close()
	record := v.packed.Bytes()
	binary.LittleEndian.PutUint64(record, number*grainSectors)
	binary.LittleEndian.PutUint32(record[8:], uint32(len(record)-markerSize))
	binary.LittleEndian.PutUint32(v.gt[number%gtLength*4:], uint32(v.add(record)))
	return v.err
}

func (v *vmdk) flushTable() {
	if v.gt != nil {
		binary.LittleEndian.PutUint32(v.directory[v.table*4:], uint32(v.addMarked(markerTable, v.gt)))
		v.gt = nil
	}
}

func (v *vmdk) finish() error {
	v.flushTable()
	v.addMarked(markerFooter, v.header(v.addMarked(markerDirectory, v.directory)))
	v.addMarked(markerEnd, nil)
	return v.err
}
