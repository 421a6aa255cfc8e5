package medium

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"ringo/api/errcode"
	"ringo/storage/block"
)

// An image has a place for boot options, from release 0.5 on (boot/entry). A node fills it in when it writes a slot. So
// options are tried, kept and given up together with their image, whatever the disk's boot loader is.
const (
	optionsAt    = 0x2e00 // behind the setup part
	optionsSize  = 512
	optionsMagic = "RINGOOPT"
	// MaxOptions is the length of the longest text of boot options.
	MaxOptions = optionsSize - len(optionsMagic) - 1
)

// headerSize is enough of an image for its header and its options.
const headerSize = 256*512 + optionsAt + optionsSize

// ErrEarlierImage says that an image is of a release without stored boot options and sealed secrets.
var ErrEarlierImage = errcode.Conflict.New("the image is of release 0.4 or earlier", "")

// Contents describes the image in a slot.
type Contents struct {
	// Digest is the SHA-256 of the image as it was built, without options.
	Digest  string
	Options string
	// Earlier says that the image is of release 0.4 or earlier.
	Earlier bool
}

// DigestOf names a file by its SHA-256.
func DigestOf(file []byte) string { return formatDigest(sha256.Sum256(file)) }

func formatDigest(sum [sha256.Size]byte) string { return fmt.Sprintf("sha256:%x", sum) }

func setupSize(image []byte) uint64 { return 512 * (uint64(image[setupSectsAt]) + 1) }

// wholeSize returns the length that an image's header announces.
func wholeSize(image []byte) uint64 {
	return setupSize(image) + 16*uint64(binary.LittleEndian.Uint32(image[syssizeAt:]))
}

// optionsIn returns the room for the text of the options in the beginning of an image; nil if it has none.
func optionsIn(image []byte) []byte {
	if checkHeader(image) != nil {
		return nil
	}
	at := setupSize(image) + optionsAt
	if min(uint64(len(image)), wholeSize(image)) < at+optionsSize {
		return nil
	}
	text, found := bytes.CutPrefix(image[at:at+optionsSize], []byte(optionsMagic))
	if !found {
		return nil
	}
	return text
}

// IsEarlierImage reports whether an image is of release 0.4 or earlier.
func IsEarlierImage(image []byte) bool { return optionsIn(image) == nil }

// header reads the beginning of the image in a slot.
func (m *Medium) header(slot int) ([]byte, error) {
	b := make([]byte, min(headerSize, m.images[slot].size))
	_, err := block.Reader(m.disk).ReadAt(b, int64(m.images[slot].at))
	return b, err
}

// HasEarlierImage reports whether the image in a slot is of release 0.4 or earlier.
func (m *Medium) HasEarlierImage(slot int) (bool, error) {
	header, err := m.header(slot)
	return IsEarlierImage(header), err
}

// Options returns the boot options of the image in a slot.
func (m *Medium) Options(slot int) (string, error) {
	header, err := m.header(slot)
	text, _, _ := bytes.Cut(optionsIn(header), []byte{0})
	return string(text), err
}

// SetOptions replaces the boot options of the image in a slot, and reads them back.
func (m *Medium) SetOptions(slot int, options string) error {
	header, err := m.header(slot)
	room := optionsIn(header)
	switch {
	case err != nil:
		return err
	case room == nil && options == "":
		return nil
	case room == nil:
		return ErrEarlierImage
	case len(options) > MaxOptions:
		return fmt.Errorf("the boot options have %d bytes, and there is room for %d", len(options), MaxOptions)
	}
	at := m.images[slot].at + setupSize(header) + optionsAt + uint64(len(optionsMagic))
	return m.writeChecked(fileRange{at, uint64(len(room))}, []byte(options))
}

// Contents reads the whole image in a slot.
func (m *Medium) Contents(slot int) (Contents, error) { return m.copyImage(slot, io.Discard) }

// Read returns the image in a slot with its boot options, and describes the bytes that it has read.
func (m *Medium) Read(slot int) ([]byte, Contents, error) {
	var file bytes.Buffer
	c, err := m.copyImage(slot, &file)
	return file.Bytes(), c, err
}

func (m *Medium) copyImage(slot int, to io.Writer) (Contents, error) {
	header, err := m.header(slot)
	if err == nil {
		err = checkHeader(header)
	}
	if err != nil {
		return Contents{}, err
	}
	size := wholeSize(header)
	if size > m.images[slot].size {
		return Contents{}, errors.New("the image's header announces more than its slot has")
	}
	room := optionsIn(header)
	text, _, _ := bytes.Cut(room, []byte{0})
	c := Contents{Options: string(text), Earlier: room == nil}
	header = header[:min(uint64(len(header)), size)]
	if _, err := to.Write(header); err != nil {
		return Contents{}, err
	}
	clear(room)
	rest := io.NewSectionReader(block.Reader(m.disk), int64(m.images[slot].at)+int64(len(header)), int64(size)-int64(len(header)))
	h := sha256.New()
	h.Write(header)
	if _, err := io.CopyBuffer(io.MultiWriter(h, to), rest, make([]byte, pieceSize)); err != nil {
		return Contents{}, err
	}
	c.Digest = formatDigest([sha256.Size]byte(h.Sum(nil)))
	return c, nil
}
