package unattend

import (
	"strings"

	"ringo/internal/lazyregexp"
	"ringo/storage/iso9660"
)

// declaration is that of an XML file, whose encoding may be one that the text no longer has.
var declaration = lazyregexp.New(`^<\?xml\s[^>]*>`)

// CD returns the image for an answer file.
func CD(text string) []byte {
	text = declaration.ReplaceAllString(strings.TrimLeft(text, "\uFEFF \t\r\n"), "")
	data := []byte(`<?xml version="1.0" encoding="utf-8"?>` + text)
	return iso9660.MakeJoliet("UNATTEND", []iso9660.File{{Name: "Autounattend.xml", Data: data}, {Name: "Unattend.xml", Data: data}})
}

// HeapBytes is at least the size of that image.
func HeapBytes(text string) uint64 {
	if text == "" {
		return 0
	}
	return uint64(4*len(text)) + 128<<10
}
