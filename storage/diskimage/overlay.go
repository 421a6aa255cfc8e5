package diskimage

import (
	"bytes"
	"encoding/binary"

	"ringo/internal/lazyregexp"
)

var parentHint = lazyregexp.New(`(?im)^\s*parentFileNameHint\s*=\s*"([^"\n]+)"`)

// ParentName returns the path of the parent that a VMDK descriptor, a sparse VMDK extent or a qcow2
// image names, or "". head is the beginning of the file.
func ParentName(head []byte) string {
	if bytes.HasPrefix(head, []byte("QFI\xfb")) && len(head) >= 20 {
		at, n := binary.BigEndian.Uint64(head[8:]), uint64(binary.BigEndian.Uint32(head[16:]))
		if at < uint64(len(head)) && n <= uint64(len(head))-at {
			return string(head[at : at+n])
		}
	} else if m := parentHint.FindSubmatch(head); m != nil && (IsDescriptor(head) || bytes.HasPrefix(head, []byte(sparseMagic))) {
		return string(m[1])
	}
	return ""
}

// IsChildVDI reports whether child is a differencing VDI image of parent. Both are the beginnings of files.
func IsChildVDI(child, parent []byte) bool {
	const signatureAt, idAt, parentIDAt, idSize = 64, 392, 424, 16
	isVDI := func(head []byte) bool {
		return len(head) >= parentIDAt+idSize && bytes.HasPrefix(head[signatureAt:], []byte("\x7f\x10\xda\xbe"))
	}
	return isVDI(child) && isVDI(parent) && bytes.Equal(child[parentIDAt:][:idSize], parent[idAt:][:idSize])
}
