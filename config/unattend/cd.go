package unattend

import (
	"strings"

	"ringo/internal/lazyregexp"
	"ringo/storage/iso9660"
)

// declaration matches an XML declaration. CD replaces it, because it may name the encoding that the file had
// before it was converted to UTF-8.
var declaration = lazyregexp.New(`^<\?xml\s[^>]*>`)

// CD returns an ISO image that contains the answer file text.
func CD(text string) []byte {
	text = declaration.ReplaceAllString(strings.TrimLeft(text, "\uFEFF \t\r\n"), "")
	data := []byte(`<?xml version="1.0" encoding="utf-8"?>` + text)
	return iso9660.MakeJoliet("UNATTEND", []iso9660.File{{Name: "Autounattend.xml", Data: data}, {Name: "Unattend.xml", Data: data}})
}

// HeapBytes returns an upper bound for the size of the image that CD makes.
func HeapBytes(text string) uint64 {
	if text == "" {
		return 0
	}
	return uint64(4*len(text)) + 128<<10
}
