package fileproto

import (
	"encoding/binary"
	"io"
	"strings"
)

// A stream is one tree of files. A folder precedes its entries, and those are in ascending order of their names. So no
// path occurs twice, and no file lies below a link. A reader checks that with memory for just one path.

// streamEntry is an Entry with the number of folders above it in the stream.
type streamEntry struct {
	Entry
	Depth int `json:"depth,omitempty"`
}

// Writer writes a stream of files. After the Entry of a readable file, Write and Skip must give exactly its size, unless
// Break ends it.
type Writer struct{ to io.Writer }

// NewWriter returns a writer of a stream. It makes many small writes, so to should be buffered.
func NewWriter(to io.Writer) *Writer { return &Writer{to} }

// Entry begins a file. The root has the depth 0.
func (w *Writer) Entry(e Entry, depth int) error {
	return writeJSON(w.to, frameEntry, streamEntry{e, depth})
}

// Write adds data to the current file.
func (w *Writer) Write(p []byte) (n int, err error) {
	for n < len(p) {
		part := p[n:min(n+MaxData, len(p))]
		if err := writeFrame(w.to, frameData, part); err != nil {
			return n, err
		}
		n += len(part)
	}
	return n, nil
}

// Skip adds a hole to the current file.
func (w *Writer) Skip(zeroes uint64) error {
	return writeFrame(w.to, frameHole, binary.BigEndian.AppendUint64(nil, zeroes))
}

// Break says why the rest of the current file cannot be read. The stream goes on with the next file.
func (w *Writer) Break(why Failure) error {
	if why.IOError {
		return writeJSON(w.to, frameIOError, why.Text)
	}
	return writeJSON(w.to, frameBroken, why.Text)
}

// Fail ends the stream with an error.
func (w *Writer) Fail(why string) error { return WriteError(w.to, &Error{Text: why}) }

// End completes the stream.
func (w *Writer) End() error { return writeFrame(w.to, frameEnd, nil) }

// Sink takes the content of a file.
type Sink interface {
	io.Writer
	// Skip stands for that many zeroes.
	Skip(zeroes uint64) error
}

// BrokenError says that a file could be read only in part. The stream goes on after it.
type BrokenError struct{ Failure }

func (e *BrokenError) Error() string { return e.Text }

// Item is a file in a stream.
type Item struct {
	Entry
	Depth int
	// Path is escaped, and begins with the name of the root.
	Path string
}

// HasContent reports whether Reader.Content must be called for the item.
func (i *Item) HasContent() bool { return i.Kind == File && i.Problem == "" }

// Reader reads and checks a stream of files.
type Reader struct {
	frames frameReader
	// names is the path of the current item, and open is how many of its elements are folders that can have entries.
	names []string
	open  int
	left  uint64 // bytes of the current file
}

// NewReader returns a reader of a stream. It makes many small reads, so from should be buffered.
func NewReader(from io.Reader) *Reader {
	return &Reader{frames: frameReader{from: from, limit: MaxData}}
}

// Next returns the next file, and io.EOF after the last. A stream that has been cut off gives another error.
func (r *Reader) Next() (Item, error) {
	if r.left != 0 {
		return Item{}, invalid("a file has not been read to its end")
	}
	kind, payload, err := r.frames.next()
	switch {
	case err != nil:
		return Item{}, err
	case kind == frameEnd && r.names != nil:
		return Item{}, io.EOF
	case kind != frameEntry:
		return Item{}, invalid("found a frame %q, expected a file", kind)
	}
	var e streamEntry
	if err := decode(payload, &e); err != nil {
		return Item{}, err
	}
	if err := e.check(); err != nil {
		return Item{}, err
	}
	return r.enter(e)
}

// enter checks an entry's place in the tree, and makes it the current item.
func (r *Reader) enter(e streamEntry) (Item, error) {
	switch {
	case e.Depth < 0 || e.Depth > r.open || e.Depth == 0 && r.names != nil:
		return Item{}, invalid("%.80q is in no folder", e.Name)
	case e.Depth < len(r.names) && e.Name <= r.names[e.Depth]:
		return Item{}, invalid("the name %.80q is out of order", e.Name)
	}
	r.names = append(r.names[:e.Depth], e.Name)
	item := Item{Entry: e.Entry, Depth: e.Depth, Path: strings.Join(r.names, "/")}
	if len(item.Path) > len("%XX")*(MaxPath+2*maxName) { // the root's name, and one entry of the deepest folder
		return Item{}, invalid("a path has %d bytes", len(item.Path))
	}
	r.open = e.Depth
	if e.Kind == Folder && e.Problem == "" {
		r.open++
	}
	if item.HasContent() {
		r.left = e.Size
	}
	return item, nil
}

// Content copies the current file. It gives exactly the file's size, or fails. Only after a *BrokenError can the stream
// be read on.
func (r *Reader) Content(to Sink) error {
	for r.left > 0 {
		kind, payload, err := r.frames.next()
		if err != nil {
			return err
		}
		switch {
		case kind == frameData && len(payload) > 0:
			if err = r.advance(uint64(len(payload))); err == nil {
				_, err = to.Write(payload)
			}
		case kind == frameHole && len(payload) == 8:
			zeroes := binary.BigEndian.Uint64(payload)
			if err = r.advance(zeroes); err == nil {
				err = to.Skip(zeroes)
			}
		case kind == frameBroken || kind == frameIOError:
			err = r.broken(kind, payload)
		default:
			err = invalid("found a frame %q, expected a file's content", kind)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *Reader) advance(n uint64) error {
	if n == 0 || n > r.left {
		return invalid("found %d bytes of a file, expected at most %d", n, r.left)
	}
	r.left -= n
	return nil
}

func (r *Reader) broken(kind byte, payload []byte) error {
	var why string
	if err := decode(payload, &why); err != nil {
		return err
	}
	r.left = 0
	return &BrokenError{Failure{Text: printable(why), IOError: kind == frameIOError}}
}
