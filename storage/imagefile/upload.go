package imagefile

import (
	"fmt"
	"io"

	"ringo/storage/diskimage"
)

// UploadFormats names what a Stream and package diskimage make a raw disk of.
func UploadFormats() []string {
	return []string{
		string(diskimage.Qcow2), string(diskimage.VMDK), string(diskimage.VHD), string(diskimage.VHDX), string(diskimage.VDI),
		gzipCodec.name, xzCodec.name, zstdCodec.name, bzip2Codec.name,
	}
}

// PrepareUpload gives the file to send to a node that converts: f itself, or for a VMDK descriptor
// an archive with the extents, which open gives by name. It refuses what the node would refuse only
// after the transfer, as far as that shows without decompressing anything.
func PrepareUpload(f diskimage.File, open func(name string) (diskimage.File, error)) (diskimage.File, error) {
	head, err := readAt(f, 0, min(f.Size(), headSize))
	if err != nil {
		return f, err
	}
	if kind := recognise(head); kind != nil && kind.codec != nil {
		return f, nil
	}
	format := diskimage.VMDK
	if isDescriptor(head) {
		f, err = diskimage.Pack(f, open)
	} else {
		format, err = imageFormat(head)
	}
	switch {
	case err != nil:
	case format == "":
		err = checkRaw(f, head)
	default:
		_, err = diskimage.Open(f, format)
	}
	return f, err
}

// CheckCapacity refuses a file that would be taken for a raw disk and is shorter than its disk is
// known to be: it is truncated, or an image that has lost its header.
func CheckCapacity(f diskimage.File, capacity uint64) error {
	head, err := readAt(f, 0, min(f.Size(), headSize))
	if err == nil && f.Size() < capacity && recognise(head) == nil && !isQcow2(head) {
		return fmt.Errorf("%w: the file has the header of no image format, and has %d bytes for a disk of %d", diskimage.ErrIncomplete, f.Size(), capacity)
	}
	return err
}

// ShowsTruncation reports whether a file has a format by which an upload notices that its end is missing.
func ShowsTruncation(f diskimage.File) bool {
	head, err := readAt(f, 0, min(f.Size(), headSize))
	if err != nil {
		return false
	}
	tail, err := readTail(f, f.Size())
	return recognise(head) != nil || isQcow2(head) || isoSize(head) > 0 || err == nil && isVHDFooter(tail)
}

// checkRaw judges a raw disk or a fixed VHD.
func checkRaw(f diskimage.File, head []byte) error {
	size := f.Size()
	tail, err := readTail(f, size)
	if err == nil && isVHDFooter(tail) {
		size, err = diskimage.FixedVHDSize(tail, size)
	}
	if err != nil {
		return err
	}
	return checkLength(head, size)
}

// CheckImageSector applies CheckSector to an image. r yields the image's disk. The returned reader yields the whole
// disk again, including what the check consumed.
func CheckImageSector(m *diskimage.Image, r io.Reader, sector uint32) (io.Reader, error) {
	if m.Sector > sector {
		return nil, fmt.Errorf("%w: it has sectors of %d bytes, and the volumes of this pool have sectors of %d; %s", ErrSector, m.Sector, sector, otherPool(m.Sector))
	}
	head, all, err := peek(r, headSize)
	if err != nil {
		return nil, err
	}
	return all, checkSector(head, m.Size, sector)
}

// DiskSize is the size of the disk in a file that PrepareUpload has given; 0 if only its
// decompression would tell.
func DiskSize(f diskimage.File) uint64 {
	head, err := readAt(f, 0, min(f.Size(), headSize))
	if kind := recognise(head); err != nil || kind != nil && kind.codec != nil {
		return 0
	}
	format, err := imageFormat(head)
	if err != nil {
		return 0
	}
	if format == "" {
		if tail, err := readTail(f, f.Size()); err != nil || isVHDFooter(tail) {
			size, _ := diskimage.FixedVHDSize(tail, f.Size()) // 0 after an error
			return size
		}
		return f.Size()
	}
	m, err := diskimage.Open(f, format)
	if err != nil {
		return 0
	}
	return m.Size
}

// IsTakenRaw reports whether an upload that goes by the content stores this file byte for byte.
func IsTakenRaw(f diskimage.File) (bool, error) {
	head, err := readAt(f, 0, min(f.Size(), headSize))
	if err != nil {
		return false, err
	}
	tail, err := readTail(f, f.Size())
	return err == nil && recognise(head) == nil && !isQcow2(head) && !isVHDFooter(tail) && checkLength(head, f.Size()) == nil, err
}
