package microcode

import (
	"errors"
	"fmt"
	"strings"
)

// ErrFile: a file is no microcode, or is damaged.
var ErrFile = errors.New("unusable microcode")

// IsFile reports whether a file of a bundle is for processors, by its name.
func IsFile(name string) bool {
	return strings.HasPrefix(name, Folder) || strings.HasPrefix(name, earlyFolder)
}

// In reports whether a bundle has such files.
func In(bundle []byte) bool {
	for r := recordAt(bundle, 0); r.next != 0; r = recordAt(bundle, r.next) {
		if below(bundle, &r, Folder) || below(bundle, &r, earlyFolder) {
			return true
		}
	}
	return false
}

// Check says what is wrong with a file, which is used up to there.
func Check(b []byte) error {
	if !starts(b, 0, recordMagic) {
		return checkFile(b, 0, len(b))
	}
	found := false
	for at := 0; ; {
		r := recordAt(b, at)
		if r.next == 0 {
			break
		}
		at = r.next
		if !below(b, &r, earlyFolder) {
			continue
		}
		found = true
		if err := checkFile(b, r.from, r.to); err != nil {
			return fmt.Errorf("%s: %w", b[r.name:r.nameEnd], err)
		}
	}
	if !found {
		return fmt.Errorf("%w: it is an archive without files below %s", ErrFile, earlyFolder)
	}
	return nil
}

func checkFile(b []byte, from, to int) error {
	b = b[:to]
	if empty(b, from) {
		return fmt.Errorf("%w: it is empty", ErrFile)
	}
	contained := false
	for at := from; !empty(b, at); {
		p := partAt(b, at, contained)
		if p.fault != Sound {
			return fmt.Errorf("%w at byte %d: %v%s", ErrFile, at-from, p.fault, guess(b[at:]))
		}
		contained, at = p.kind != intelUpdate, p.end
	}
	return nil
}

// guess names what people take for microcode.
func guess(b []byte) string {
	for _, k := range []struct{ magic, advice string }{
		{"\x1f\x8b", "; it is packed by gzip: unpack it"},
		{"\xfd7zXZ\x00", "; it is packed by xz: unpack it"},
		{"\x28\xb5\x2f\xfd", "; it is packed by zstd: unpack it"},
		{"!<arch>\n", "; it is a Debian package: take the files in it"},
		{"/*", "; it is Intel's old form of text: take the files of the folder intel-ucode"},
	} {
		if starts(b, 0, k.magic) {
			return k.advice
		}
	}
	return ""
}
