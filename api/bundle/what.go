package bundle

import (
	"bytes"
	"strings"
)

// IsArchive reports whether a file begins as a bundle does.
func IsArchive(data []byte) bool { return bytes.HasPrefix(data, []byte(newcMagic)) }

const (
	packed = "; it is compressed: unpack it first, with "
	remake = "; make a bundle of it with: ringoctl bundle make"
)

// known lists the magic numbers of files that are mistaken for a bundle.
var known = []struct{ magic, what string }{
	{"\x1f\x8b", packed + "gunzip"},
	{"\x28\xb5\x2f\xfd", packed + "unzstd"},
	{"\xfd7zXZ", packed + "unxz"},
	{"BZh", packed + "bunzip2"},
	{"\x02\x21\x4c\x18", packed + "unlz4"},
	{"\x04\x22\x4d\x18", packed + "unlz4"},
	{"PK\x03\x04", "; it is a ZIP archive"},
	{"0707", "; it is a cpio archive of another kind"},
	{"\xc7\x71", "; it is a cpio archive of another kind"},
	{"QFI\xfb", "; it is a disk image, which goes into a bundle by the key disks"},
	{"\x7fELF", "; it is a program or a kernel, which goes into a bundle by the key kernel"},
	{"MZ", "; it is a program or a kernel, which goes into a bundle by the key kernel"},
}

// whatIs names the type of a file that is no bundle, for a message.
func whatIs(data []byte) string {
	for _, k := range known {
		if bytes.HasPrefix(data, []byte(k.magic)) && !IsArchive(data) {
			return k.what
		}
	}
	head := data[:min(len(data), 512)]
	switch {
	case len(data) == 0:
		return "; the file is empty"
	case IsArchive(data):
		return ""
	case len(head) > 262 && string(head[257:262]) == "ustar":
		return "; it is a tar archive" + remake
	case strings.Contains(string(head), "vms:") || strings.Contains(string(head), "node:"):
		return "; it looks like a " + ConfigName + remake
	}
	return ""
}
