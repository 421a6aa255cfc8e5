package imagefile

import (
	"io"

	"ringo/storage/qcow2"
)

// headSize holds every signature, a GPT's header with either sector size, and the first volume
// descriptors of ISO 9660.
const headSize = 40 << 10

// CheckDisk refuses a file that is neither a whole raw disk nor a whole qcow2 image.
func CheckDisk(file io.ReaderAt, length uint64, o qcow2.CheckOptions) error {
	head, err := readAt(file, 0, min(length, headSize))
	if err != nil {
		return err
	}
	if f := recognise(head); f != nil {
		return f.refusal()
	}
	if isQcow2(head) {
		return qcow2.Check(file, length, o)
	}
	if err := checkLength(head, length); err != nil {
		return err
	}
	tail, err := readTail(file, length)
	if err == nil && isVHDFooter(tail) {
		return vhd.refusal()
	}
	return err
}

func readTail(file io.ReaderAt, length uint64) ([]byte, error) {
	n := min(length, tailSize)
	return readAt(file, length-n, n)
}

// CheckVolume checks the content of a volume like CheckDisk, but also accepts a compressed kernel or initial RAM disk.
// The content is going to be copied, so a qcow2 image may not share its clusters.
func CheckVolume(file io.ReaderAt, length uint64) error {
	head, err := readAt(file, 0, min(length, compressedHead))
	if err != nil {
		return err
	}
	if f := recognise(head); f != nil && f.holdsBootFile(head) {
		return nil
	}
	return CheckDisk(file, length, qcow2.CheckOptions{Unshared: true})
}

func (f *format) holdsBootFile(head []byte) bool {
	return f.unpack != nil && isBootFile(f.unpack(head))
}

func readAt(file io.ReaderAt, offset, n uint64) ([]byte, error) {
	b := make([]byte, n)
	_, err := io.ReadFull(io.NewSectionReader(file, int64(offset), int64(n)), b)
	return b, err
}
