package charset

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"

	"ringo/internal/lazyregexp"
)

// declaration matches the encoding in an XML declaration, a VMDK descriptor or a .vmx file.
var declaration = lazyregexp.New(`(?im)(?:\A\s*<\?xml[^>]*\s|^[ \t]*\.?)encoding\s*=\s*["']([^"'\n]*)["']`)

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
	e, err := htmlindex.Get(webName(string(m[1])))
	if err != nil {
		return nil, fmt.Errorf("its encoding %.40q is not known; convert it to UTF-8", m[1])
	}
	converted, err := e.NewDecoder().Bytes(text)
	if err != nil || bytes.ContainsRune(converted, utf8.RuneError) {
		return nil, fmt.Errorf("it is not in %.40q, which it declares; convert it to UTF-8", m[1])
	}
	return converted, nil
}

// codePage matches the names that Windows and ICU give to code pages, such as
// windows-949-2000. VMware uses ICU's names.
var codePage = lazyregexp.New(`^(?:x-)?(?:windows|cp|ms|ibm)-?(\d+)(?:[-_].*)?$`)

// codePages maps code page numbers to their names in the Encoding Standard,
// where that name is not windows-NUMBER. The numbers from 5346 on are IBM's.
var codePages = map[string]string{
	"819": "iso-8859-1", "866": "ibm866", "932": "shift_jis", "943": "shift_jis", "936": "gbk", "950": "big5", "54936": "gb18030",
	"5346": "windows-1250", "5347": "windows-1251", "5348": "windows-1252", "5349": "windows-1253", "5350": "windows-1254",
	"9447": "windows-1255", "9448": "windows-1256", "9449": "windows-1257", "5354": "windows-1258",
}

// webName returns the name that the WHATWG Encoding Standard has for an encoding.
func webName(name string) string {
	m := codePage.FindStringSubmatch(strings.ToLower(strings.TrimSpace(name)))
	if _, err := htmlindex.Get(name); err == nil || m == nil {
		return name
	}
	return cmp.Or(codePages[m[1]], "windows-"+m[1])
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
