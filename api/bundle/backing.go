package bundle

import (
	"encoding/binary"
	"fmt"
	"path"
)

// A qcow2 image may have a backing file, which has to be in the bundle too. Only the fields that
// name it are read here; package storage/qcow2 validates the rest.
const (
	qcow2Magic     = "QFI\xfb"
	qcow2V2Header  = 72
	qcow2Length    = 100        // where version 3 has the header's length
	qcow2ExtFormat = 0xe2792aca // extension that names the backing file's format
	mostBacking    = 16         // length of a backing chain
)

// backing returns the name and format of an image's backing file; "" for both if there is none.
func backing(image []byte) (name, format string) {
	if len(image) < 2*qcow2V2Header || string(image[:4]) != qcow2Magic {
		return "", ""
	}
	at, size := binary.BigEndian.Uint64(image[8:]), uint64(binary.BigEndian.Uint32(image[16:]))
	if at == 0 || at > uint64(len(image)) || size > min(1023, uint64(len(image))-at) {
		return "", ""
	}
	header := uint32(qcow2V2Header)
	if binary.BigEndian.Uint32(image[4:]) > 2 {
		header = binary.BigEndian.Uint32(image[qcow2Length:])
	}
	for rest := image[min(uint64(header), at):at]; len(rest) >= 8; {
		kind, length := binary.BigEndian.Uint32(rest), uint64(binary.BigEndian.Uint32(rest[4:]))
		rest = rest[8:]
		if kind == 0 || length > uint64(len(rest)) {
			break
		}
		if kind == qcow2ExtFormat {
			format = string(rest[:length])
		}
		rest = rest[min((length+7)&^7, uint64(len(rest))):]
	}
	return string(image[at : at+size]), format
}

// places lists the candidate paths of a backing file: relative to the image, as in qemu-img,
// relative to the bundle's root, or moved since the image was made.
func places(image, name string) []string {
	return []string{cleanName(path.Join(path.Dir(image), name)), cleanName(name), path.Base(name)}
}

// Backing returns the contents of the backing file name, to which the bundle's
// file image refers.
func (b *Bundle) Backing(image, name string) ([]byte, bool) {
	for _, place := range places(image, name) {
		if data, ok := b.File(place); ok {
			return data, true
		}
	}
	return nil, false
}

// readBacking reads an image's backing chain.
func readBacking(image string, data []byte, read func(string) ([]byte, error)) (files []File, err error) {
	for range mostBacking {
		name, format := backing(data)
		if name == "" {
			return files, nil
		}
		var below File
		for _, place := range places(image, name) {
			var failed error
			if below.Data, failed = read(place); failed == nil {
				below.Name = place
				break
			}
			if err == nil {
				err = fmt.Errorf("the image %s needs its backing file %s: %w", quote(image), quote(name), failed)
			}
		}
		if below.Name == "" {
			return nil, err
		}
		err = nil
		files = append(files, below)
		if format != "qcow2" {
			return files, nil
		}
		data = below.Data
	}
	return files, nil
}
