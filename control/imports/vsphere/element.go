package vsphere

import (
	"encoding/xml"
	"errors"
	"io"
	"strconv"
	"strings"
)

// element is an XML element in a response. Its methods accept a nil receiver, which stands for an absent element.
type element struct {
	name     string
	class    string // xsi:type
	kind     string // in a reference, the type of the managed object
	text     string
	children []*element
}

// get returns the first descendant along a path of element names, or nil.
func (e *element) get(path ...string) *element {
	for _, name := range path {
		found := e.all(name)
		if len(found) == 0 {
			return nil
		}
		e = found[0]
	}
	return e
}

// all returns the children with the given name.
func (e *element) all(name string) (found []*element) {
	for _, c := range e.items() {
		if c.name == name {
			found = append(found, c)
		}
	}
	return found
}

// items returns all children, such as the items of an array.
func (e *element) items() []*element {
	if e == nil {
		return nil
	}
	return e.children
}

func (e *element) str(path ...string) string {
	if e = e.get(path...); e == nil {
		return ""
	}
	return e.text
}

func (e *element) number(path ...string) int {
	n, _ := strconv.Atoi(strings.TrimSpace(e.str(path...)))
	return n
}

func (e *element) is(path ...string) bool { return e.str(path...) == "true" || e.str(path...) == "1" }

// classOf returns the xsi:type of the element at path, or "".
func (e *element) classOf(path ...string) string {
	if e = e.get(path...); e == nil {
		return ""
	}
	return e.class
}

// ref names a managed object.
type ref struct{ kind, id string }

func (e *element) ref(path ...string) ref {
	if e = e.get(path...); e == nil {
		return ref{}
	}
	return ref{e.kind, e.text}
}

var errTooLong = errors.New("the server's answer is too long")

const (
	// bytesPerElement limits the number of elements: a response may have one for each bytesPerElement bytes of its
	// size limit.
	bytesPerElement = 40
	maxNesting      = 256 // enough for a tree of snapshots, or a disk's parents
	maxAttributes   = 20_000
)

// parse reads an XML document of at most limit bytes.
func parse(r io.Reader, limit int) (*element, error) {
	d, open := xml.NewDecoder(&boundedXML{r: r, left: limit}), []*element{{}}
	var text []byte
	for room := limit / bytesPerElement; ; {
		token, err := d.RawToken()
		if err != nil {
			return nil, err
		}
		switch t := token.(type) {
		case xml.StartElement:
			room--
			if room < 0 || len(open) > maxNesting {
				return nil, errTooLong
			}
			e, parent := newElement(t), open[len(open)-1]
			parent.children, open, text = append(parent.children, e), append(open, e), text[:0]
		case xml.CharData:
			text = append(text, t...)
		case xml.EndElement:
			e := open[len(open)-1]
			open = open[:len(open)-1]
			if e.children == nil {
				e.text = string(text)
			}
			if len(open) <= 1 {
				return e, nil
			}
		}
	}
}

func newElement(t xml.StartElement) *element {
	e := &element{name: t.Name.Local}
	for _, a := range t.Attr {
		switch {
		case a.Name.Local != "type":
		case a.Name.Space == "":
			e.kind = a.Value
		default:
			e.class = a.Value[strings.LastIndex(a.Value, ":")+1:]
		}
	}
	return e
}

// boundedXML limits the size of a document, and the number of attributes in a tag, because package xml holds all
// of a tag's attributes in memory.
type boundedXML struct {
	r            io.Reader
	left, equals int
}

func (b *boundedXML) Read(p []byte) (int, error) {
	n, err := b.r.Read(p)
	for _, c := range p[:n] {
		if c == '<' {
			b.equals = 0
		} else if c == '=' {
			b.equals++
		}
	}
	b.left -= n
	if b.left < 0 || b.equals > maxAttributes {
		return 0, errTooLong
	}
	return n, err
}
