package diskimage

import (
	"strings"
	"unicode/utf16"
)

// vhdxLink reads a parent locator ([MS-VHDX] 2.6.2.6).
func vhdxLink(locator File) (l link, err error) {
	const ofVHDX, headerSize, entrySize, maxEntries = "B04AEFB7-D19E-4A81-B789-25B8E9445913", 20, 12, 64
	b, err := locator.read("its parent locator", 0, min(locator.size, 1<<20))
	if err != nil {
		return l, err
	}
	if len(b) < headerSize || guid(b) != ofVHDX {
		return l, corrupt("the differencing VHDX image has no parent locator of a known type")
	}
	count := int(le.Uint16(b[18:]))
	if count > maxEntries || len(b) < headerSize+count*entrySize {
		return l, corrupt("a VHDX parent locator of %d bytes with %d entries", len(b), count)
	}
	values := map[string]string{}
	for e := b[headerSize:][:count*entrySize]; len(e) > 0; e = e[entrySize:] {
		var pair [2]string
		for i := range pair {
			at, n := uint64(le.Uint32(e[4*i:])), uint64(le.Uint16(e[8+2*i:]))
			if at+n > uint64(len(b)) {
				return l, corrupt("an entry of the VHDX parent locator has %d bytes at %d", n, at)
			}
			text := make([]uint16, min(n/2, maxParentPath))
			for j := range text {
				text[j] = le.Uint16(b[at+2*uint64(j):])
			}
			pair[i] = string(utf16.Decode(text))
		}
		values[pair[0]] = pair[1]
	}
	l.format = VHDX
	for _, key := range []string{"relative_path", "volume_path", "absolute_win32_path"} {
		l.paths = append(l.paths, values[key])
	}
	for _, key := range []string{"parent_linkage", "parent_linkage2"} {
		l.ids = append(l.ids, strings.ToUpper(strings.Trim(values[key], "{}")))
	}
	return l, nil
}

// vhdxBitmap returns the n bytes of the sector bitmap that describe one block. entry is the block's index in the
// allocation table.
func vhdxBitmap(f, bat File, entry, chunk, n uint64) ([]byte, error) {
	inChunk := entry % (chunk + 1)
	b, err := bat.read("its block allocation table", (entry-inChunk+chunk)*8, 8)
	if err != nil {
		return nil, err
	}
	offset := le.Uint64(b) &^ (vhdxAlignment - 1)
	if b[0]&7 != vhdxPresent || offset == 0 || offset > maxSize {
		return nil, corrupt("a partially present VHDX block has no sector bitmap")
	}
	return f.read("a sector bitmap", offset+inChunk*n, n)
}

// vhdxPartialBlock reports the sectors of a block that its bitmap marks.
func vhdxPartialBlock(w *walker, f File, bitmap []byte, offset, at, logical uint64) error {
	s, err := w.claim(f, "a block", offset, w.clamp(at, 8*logical*uint64(len(bitmap))))
	if err != nil {
		return err
	}
	return runs(s.size/logical, func(i uint64) bool { return bitmap[i/8]>>(i%8)&1 != 0 }, func(first, count uint64) error {
		return w.plain(at+first*logical, File{s.r, s.base + first*logical, count * logical})
	})
}
