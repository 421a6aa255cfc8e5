package medium

import (
	"io"
	"slices"
	"strings"

	"ringo/storage/fat"
)

// IsFATBoot reports whether a FAT volume has ringo, ringo.efi or ringo.bundle in its root, or below boot or EFI.
// What cannot be read is treated as empty.
func IsFATBoot(r io.ReaderAt) bool {
	v, err := fat.Open(r)
	if err != nil {
		return false
	}
	root, _ := v.Root()
	return hasRingo(v, root, 0)
}

// hasRingo compares short names, in which ringo.bundle is RINGO~1.BUN.
func hasRingo(v *fat.Volume, entries []fat.Entry, depth int) bool {
	return slices.ContainsFunc(entries, func(e fat.Entry) bool {
		stem, extension, _ := strings.Cut(e.ShortName, ".")
		stem, _, _ = strings.Cut(stem, "~")
		switch {
		case !e.IsDirectory:
			return stem == "RINGO" && slices.Contains([]string{"", "EFI", "BUN"}, extension)
		case depth == 1 || depth == 0 && (stem == "EFI" || stem == "BOOT"):
			below, _ := v.List(e)
			return hasRingo(v, below, depth+1)
		}
		return false
	})
}
