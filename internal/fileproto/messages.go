package fileproto

import (
	"encoding/json"
	"io"
	"strings"
	"time"
	"unicode"
)

// Port is where the helper listens on vsock, once it has mounted the file systems.
const Port = 1030

// Limits of the protocol.
const (
	// MaxPath is the most bytes of a path, or of a link's target, before they are escaped.
	MaxPath = 4096
	// MaxEntries is the most entries in one page of a listing.
	MaxEntries = 1000
	// MaxPageText is how many bytes of names and targets end a page. JSON takes up to six bytes for each.
	MaxPageText = 192 << 10
	// MaxFileSystems is the most file systems in a listing.
	MaxFileSystems = 256

	maxText = 400
	// maxSize keeps sums of sizes from overflowing.
	maxSize = 1 << 60
)

// Request asks for a listing, or for a stream of files.
type Request struct {
	// Path is escaped. It is "/etc" in the guest's own tree, "C:/Users", or "NAME:/etc" in the file system of that name.
	// An empty one lists the file systems.
	Path string `json:"path"`
	// After is the name behind which a page of a listing begins.
	After string `json:"after,omitempty"`
	// Content asks for the stream of the file or folder.
	Content bool `json:"content,omitempty"`
}

// WriteRequest sends a request.
func WriteRequest(w io.Writer, q Request) error { return writeJSON(w, frameRequest, q) }

// ReadRequest receives a request.
func ReadRequest(from io.Reader) (q Request, err error) {
	r := frameReader{from: from, limit: MaxData}
	err = r.nextJSON(frameRequest, &q)
	return q, err
}

// Kind is the type of a file.
type Kind string

// The kinds. Devices, pipes and sockets are Special; they have no content.
const (
	File    Kind = "file"
	Folder  Kind = "folder"
	Link    Kind = "link"
	Special Kind = "special"
)

// Entry describes a file. Name and Target are escaped.
type Entry struct {
	Name     string `json:"name"`
	Kind     Kind   `json:"kind"`
	Size     uint64 `json:"size,omitempty"`
	Modified int64  `json:"modified,omitempty"` // in seconds since 1970
	Mode     uint32 `json:"mode,omitempty"`     // the permissions, with the setuid, setgid and sticky bits
	UID      uint32 `json:"uid,omitempty"`
	GID      uint32 `json:"gid,omitempty"`
	Target   string `json:"target,omitempty"`
	// Problem says why the content cannot be read. IOError is as in Failure.
	Problem string `json:"problem,omitempty"`
	IOError bool   `json:"io-error,omitempty"`
}

// Failure says why something cannot be read.
type Failure struct {
	Text string `json:"text"`
	// IOError says that a read from a disk has failed. A helper does not learn why, but its node does.
	IOError bool `json:"io-error,omitempty"`
}

// Failure returns the entry's problem.
func (e *Entry) Failure() Failure { return Failure{Text: e.Problem, IOError: e.IOError} }

// SetFailure gives the entry a problem.
func (e *Entry) SetFailure(f Failure) { e.Problem, e.IOError = f.Text, f.IOError }

// The times that JSON and zip can both hold.
const (
	firstTime = 0
	lastTime  = 1<<32 - 1
)

// ModTime returns Modified as a time.
func (e *Entry) ModTime() time.Time {
	return time.Unix(min(max(e.Modified, firstTime), lastTime), 0).UTC()
}

// check refuses an entry that could harm its reader, and makes its free text printable.
func (e *Entry) check() error {
	switch {
	case !isName(e.Name):
		return invalid("%.80q is not the name of a file", e.Name)
	case e.Kind != File && e.Kind != Folder && e.Kind != Link && e.Kind != Special:
		return invalid("a file is of the kind %.20q", e.Kind)
	case e.Size > maxSize || e.Size != 0 && e.Kind != File:
		return invalid("a %s has %d bytes", e.Kind, e.Size)
	case e.Mode > 0o7777:
		return invalid("a file has the mode %o", e.Mode)
	case !isEscaped(e.Target, MaxPath):
		return invalid("%.80q is not the target of a link", e.Target)
	}
	e.Problem = printable(e.Problem)
	return nil
}

// FileSystem describes a partition, a logical volume, or a whole disk.
type FileSystem struct {
	Name  string `json:"name"`
	Type  string `json:"type,omitempty"`
	Label string `json:"label,omitempty"`
	Size  uint64 `json:"size"`
	// MountPoint is where the guest has it, such as "/home" or "C:/". It is escaped.
	MountPoint string `json:"mount-point,omitempty"`
	// Problem says why it cannot be read, and Warning what may be missing in one that can.
	Problem string `json:"problem,omitempty"`
	Warning string `json:"warning,omitempty"`
}

// Listing is the answer to a request without Content.
type Listing struct {
	// FileSystems answers the empty path.
	FileSystems []FileSystem `json:"file-systems,omitempty"`
	// Self describes any other path, and Warning is that of its file system.
	Self    *Entry `json:"self,omitempty"`
	Warning string `json:"warning,omitempty"`
	// Entries is a page of a folder, in ascending order of the names. More says that another page follows.
	Entries []Entry `json:"entries,omitempty"`
	More    bool    `json:"more,omitempty"`
}

// WriteListing answers a request.
func WriteListing(w io.Writer, l Listing) error { return writeJSON(w, frameListing, l) }

// ReadListing receives and checks the answer to a request.
func ReadListing(from io.Reader, q Request) (Listing, error) {
	var l struct {
		Listing
		FileSystems limited[FileSystem] `json:"file-systems"`
		Entries     limited[Entry]      `json:"entries"`
	}
	r := frameReader{from: from, limit: maxListing}
	if err := r.nextJSON(frameListing, &l); err != nil {
		return Listing{}, err
	}
	l.Listing.FileSystems, l.Listing.Entries = l.FileSystems, l.Entries
	return l.Listing, l.check(q)
}

// limited is a list that refuses more than MaxEntries elements while it is decoded. A megabyte of "{}," would otherwise
// take thirty of memory.
type limited[T any] []T

// UnmarshalJSON implements json.Unmarshaler.
func (l *limited[T]) UnmarshalJSON(text []byte) error {
	var count []struct{}
	if err := json.Unmarshal(text, &count); err != nil {
		return err
	}
	if len(count) > MaxEntries {
		return ErrInvalid
	}
	return json.Unmarshal(text, (*[]T)(l))
}

func (l *Listing) check(q Request) error {
	switch {
	case len(l.FileSystems) > MaxFileSystems:
		return invalid("a listing has %d file systems", len(l.FileSystems))
	case l.More && len(l.Entries) == 0:
		return invalid("an empty page is not the last")
	case l.Self == nil && q.Path != "":
		return invalid("a listing does not describe its path")
	}
	for i := range l.FileSystems {
		f := &l.FileSystems[i]
		for _, text := range []*string{&f.Name, &f.Type, &f.Label, &f.MountPoint, &f.Problem, &f.Warning} {
			*text = printable(*text)
		}
	}
	l.Warning = printable(l.Warning)
	if l.Self != nil {
		if err := l.Self.check(); err != nil {
			return err
		}
	}
	last := q.After
	for i := range l.Entries {
		e := &l.Entries[i]
		if err := e.check(); err != nil {
			return err
		}
		if e.Name <= last {
			return invalid("the name %.80q is out of order", e.Name)
		}
		last = e.Name
	}
	return nil
}

// Error is the helper's refusal of a request.
type Error struct {
	NotFound bool `json:"not-found,omitempty"`
	Failure
}

func (e *Error) Error() string { return e.Text }

// WriteError answers a request, or ends a stream.
func WriteError(w io.Writer, e *Error) error { return writeJSON(w, frameError, e) }

func decodeError(payload []byte) error {
	var e Error
	if err := decode(payload, &e); err != nil {
		return err
	}
	e.Text = printable(e.Text)
	return &e
}

// printable returns a free text as one line of limited length.
func printable(text string) string {
	if len(text) > maxText {
		text = strings.ToValidUTF8(text[:maxText], "") + "..."
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return '?'
	}, text)
}
