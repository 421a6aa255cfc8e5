package charset

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
)

// declaration matches the encoding in an XML declaration, a VMDK descriptor or a .vmx file.
var declaration = regexp.MustCompile(`(?im)(?:\A\s*<\?xml[^>]*\s|^[ \t]*\.?)encoding\s*=\s*["']([^"'\n]*)["']`)

// ToUTF8 converts a text, and removes its byte order mark. UTF-16 is recognized with or without one.
// Valid UTF-8 stays whatever it declares, since editors convert a file and leave its declaration.
func ToUTF8(text []byte) ([]byte, error) {
	if e := utf16Of(text); e != nil {
		return e.NewDecoder().Bytes(text)
	}
	if text = bytes.TrimPrefix(text, []byte("\ufeff")); utf8.Valid(text) {
		return text, nil
	}
	m := declaration.FindSubmatch(text)
	if m == nil {
		return nil, errors.New("it is not in UTF-8 and declares no encoding; convert it to UTF-8")
	}
	e, err := htmlindex.Get(string(m[1]))
	if err != nil {
		return nil, fmt.Errorf("its encoding %.40q is not known; convert it to UTF-8", m[1])
	}
	converted, err := e.NewDecoder().Bytes(text)
	if err != nil || bytes.ContainsRune(converted, utf8.RuneError) {
		return nil, fmt.Errorf("it is not in %.40q, which it declares; convert it to UTF-8", m[1])
	}
	return converted, nil
}

// utf16Of returns the encoding of a text in UTF-16 that begins with a byte order mark or with ASCII, or nil.
func utf16Of(text []byte) encoding.Encoding {
	switch {
	case len(text) < 2:
		return nil
	case text[0] == 0xFF && text[1] == 0xFE, text[0] != 0 && text[1] == 0:
		return unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)
	case text[0] == 0xFE && text[1] == 0xFF, text[0] == 0 && text[1] != 0:
		return unicode.UTF16(unicode.BigEndian, unicode.UseBOM)
	}
	return nil
}
