package unpack

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/pierrec/lz4/v4"
	"github.com/ulikunitz/xz/lzma"

	"ringo/boot/entry"
)

// ErrTooOld says that an image cannot take over from a running Ringo.
var ErrTooOld = errors.New("it is of a release without live updates")

var errDamaged = errors.New("its description does not match its content")

// Where the Linux boot protocol has the number of setup sectors, which come after the first sector.
const (
	setupSectorsAt = 0x1f1
	sectorSize     = 512
)

// Image is a bootable file.
type Image struct {
	entry.Description
	head, payload []byte
}

// Parse checks that a file can be unpacked into room bytes.
func Parse(file []byte, room int) (*Image, error) {
	if len(file) <= setupSectorsAt {
		return nil, errDamaged
	}
	file = file[min(len(file), (int(file[setupSectorsAt])+1)*sectorSize):]
	var m Image
	_, err := binary.Decode(file[min(len(file), entry.DescriptionOffset):], binary.LittleEndian, &m.Description)
	if err != nil || string(m.Magic[:]) != entry.DescriptionMagic || m.Handover < entry.HandoverVersion {
		return nil, ErrTooOld
	}
	stored := m.Packed
	if stored == 0 {
		stored = m.Data
	}
	switch size := uint64(len(file)); {
	case m.Size > uint64(room):
		return nil, fmt.Errorf("it needs %d MiB of memory, and %d are reserved", m.Size>>20+1, room>>20)
	case m.Head < entry.StageOffset+4 || m.Head > min(size, m.Size) || stored > size-m.Head || m.Data > m.Size-m.Head || m.Code > m.Data:
		return nil, errDamaged
	case m.Format > uint64(entry.LZMA):
		return nil, errors.New("it is compressed in a way that this release does not know")
	}
	m.head, m.payload = file[:m.Head], file[m.Head:][:stored]
	return &m, nil
}

// Unpack puts the image into memory of the size that Parse was given. Its 64-bit entry can then be called there.
func (m *Image) Unpack(memory []byte) error {
	copy(memory, m.head)
	binary.LittleEndian.PutUint32(memory[entry.StageOffset:], uint32(entry.Unpacked))
	data := memory[m.Head:][:m.Data]
	switch {
	case m.Packed == 0:
		copy(data, m.payload)
		return nil
	case entry.Format(m.Format) == entry.LZ4:
		if n, err := lz4.UncompressBlock(m.payload, data); err != nil || n != len(data) {
			return errors.Join(errDamaged, err)
		}
		return nil
	}
	if err := unpackLZMA(data, m.payload); err != nil {
		return errors.Join(errDamaged, err)
	}
	entry.Unfilter(data[:m.Code])
	return nil
}

// unpackLZMA reads a raw stream. The library wants the header of a .lzma file before it.
func unpackLZMA(data, stream []byte) error {
	dictionary := max(len(data), lzma.MinDictCap)
	header := binary.LittleEndian.AppendUint32([]byte{entry.LZMAContextBits}, uint32(dictionary))
	header = binary.LittleEndian.AppendUint64(header, uint64(len(data)))
	r, err := lzma.ReaderConfig{DictCap: dictionary}.NewReader(bytes.NewReader(append(header, stream...)))
	if err != nil {
		return err
	}
	_, err = io.ReadFull(r, data)
	return err
}
