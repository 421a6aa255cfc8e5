package bundle

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"
)

// MaxUnattend is the largest size of an answer file, in bytes of UTF-8.
const MaxUnattend = 64 << 10

// CheckUnattend returns an error unless text is a valid answer file for
// Windows. The error never quotes the text, which may contain passwords.
func CheckUnattend(text string) error {
	switch {
	case !utf8.ValidString(text):
		return errors.New("it is neither UTF-8 nor UTF-16; save it as UTF-8")
	case len(text) > MaxUnattend:
		return fmt.Errorf("it has more than %d KiB", MaxUnattend>>10)
	}
	d := xml.NewDecoder(strings.NewReader(text))
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil } // it is converted already
	for root := ""; ; {
		token, err := d.Token()
		if element, ok := token.(xml.StartElement); ok && root == "" {
			root = element.Name.Local
		}
		switch {
		case err == io.EOF && root == "unattend":
			return nil
		case err == io.EOF:
			return errors.New("expected XML with the root element <unattend>")
		case err != nil:
			line, _ := d.InputPos()
			return fmt.Errorf("its line %d is not well-formed XML", line)
		}
	}
}

func (f field) unattend() string {
	text := f.document()
	if text == "" || text == HiddenSecret { // reported already
		return text
	}
	if err := CheckUnattend(text); err != nil {
		f.problem(ErrValue, "%v", err)
	}
	return text
}

// Drives returns the number of the VM's CD drives, including the drive for its
// answer file.
func (v *VM) Drives() int {
	if v.Unattend != "" {
		return len(v.CDROMs) + 1
	}
	return len(v.CDROMs)
}
