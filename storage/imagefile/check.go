package imagefile

import (
	"cmp"
	"io"

	"ringo/storage/qcow2"
	"ringo/storage/sparse"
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
	n := min(length, tailSize)
	tail, err := readAt(file, length-n, n)
	if err != nil {
		return err
	}
	return checkTail(tail)
}

// CheckVolume is CheckDisk for the content of a volume, which may also be a compressed kernel
// or initial RAM disk.
func CheckVolume(file io.ReaderAt, length uint64) error {
	head, err := readAt(file, 0, min(length, compressedHead))
	if err != nil {
		return err
	}
	if f := recognise(head); f != nil && f.holdsBootFile(head) {
		return nil
	}
	return CheckDisk(file, length, qcow2.CheckOptions{})
}

func (f *format) holdsBootFile(head []byte) bool {
	return f.unpack != nil && isBootFile(f.unpack(head))
}

func readAt(file io.ReaderAt, offset, n uint64) ([]byte, error) {
	b := make([]byte, n)
	_, err := io.ReadFull(io.NewSectionReader(file, int64(offset), int64(n)), b)
	return b, err
}

// Stream is CheckVolume and CheckSector for a file that can be read only once. It judges the
// beginning at once, and gives a reader of all of the file, which ends with an error if the
// end is refused. Of a qcow2 image it only says that it is one. The reader skips zeroes if r does.
func Stream(r io.Reader, length uint64, sector uint32) (all io.Reader, qcow2 bool, err error) {
	head := make([]byte, min(length, headSize))
	if _, err := io.ReadFull(r, head); err != nil {
		return nil, false, err
	}
	f := recognise(head)
	if f != nil && f.unpack != nil {
		more := make([]byte, min(length, compressedHead)-uint64(len(head)))
		if _, err := io.ReadFull(r, more); err != nil {
			return nil, false, err
		}
		head = append(head, more...)
	}
	all = &rewound{head, r}
	switch {
	case f != nil && !f.holdsBootFile(head):
		return nil, false, f.refusal()
	case f != nil || isQcow2(head):
		return all, f == nil, nil
	}
	return &tailChecker{r: all}, false, cmp.Or(checkLength(head, length), checkSector(head, length, sector))
}

// rewound yields what was already read of a stream, and then the rest.
type rewound struct {
	head []byte
	rest io.Reader
}

func (r *rewound) Read(p []byte) (int, error) {
	if len(r.head) == 0 {
		return r.rest.Read(p)
	}
	n := copy(p, r.head)
	r.head = r.head[n:]
	return n, nil
}

// SkipZeroes implements sparse.Skipper.
func (r *rewound) SkipZeroes(unit uint64) uint64 {
	if len(r.head) > 0 {
		return 0
	}
	return sparse.SkipZeroes(r.rest, unit)
}

// tailChecker gives the result of checkTail in place of io.EOF, if that is an error.
type tailChecker struct {
	r    io.Reader
	tail []byte
}

func (t *tailChecker) Read(p []byte) (int, error) {
	n, err := t.r.Read(p)
	t.keep(p[:n])
	if err == io.EOF {
		if refused := checkTail(t.tail); refused != nil {
			return n, refused
		}
	}
	return n, err
}

// SkipZeroes implements sparse.Skipper.
func (t *tailChecker) SkipZeroes(unit uint64) uint64 {
	n := sparse.SkipZeroes(t.r, unit)
	t.keep(make([]byte, min(n, tailSize)))
	return n
}

// keep notes the next bytes of the file.
func (t *tailChecker) keep(p []byte) {
	t.tail = append(t.tail, p[max(0, len(p)-tailSize):]...)
	t.tail = t.tail[:copy(t.tail, t.tail[max(0, len(t.tail)-tailSize):])]
}
