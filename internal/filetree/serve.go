package filetree

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"slices"

	"ringo/internal/fileproto"
)

// Serve answers the request on a connection. It fails only if the connection does.
func (t *Tree) Serve(conn io.ReadWriter) error {
	q, err := fileproto.ReadRequest(conn)
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(conn, 64<<10)
	if err := t.answer(out, q); err != nil {
		return err
	}
	return out.Flush()
}

func (t *Tree) answer(out *bufio.Writer, q fileproto.Request) error {
	if q.Path == "" && !q.Content {
		return fileproto.WriteListing(out, t.listFileSystems())
	}
	n, name, err := t.find(q.Path)
	if err != nil {
		return refuse(out, err)
	}
	self := n.describe(fileproto.Escape(name))
	if q.Content {
		return newSender(out).sendAll(n, self)
	}
	listing, err := t.list(n, self, q.After)
	if err != nil {
		return refuse(out, refusal(q.Path+" cannot be read: ", reason(err)))
	}
	return fileproto.WriteListing(out, listing)
}

func refuse(out io.Writer, why error) error {
	e, ok := errors.AsType[*fileproto.Error](why)
	if !ok {
		e = &fileproto.Error{Failure: reason(why)}
	}
	return fileproto.WriteError(out, e)
}

func (t *Tree) listFileSystems() (l fileproto.Listing) {
	for _, v := range t.volumes {
		if len(l.FileSystems) == fileproto.MaxFileSystems {
			l.Warning = fmt.Sprintf("only %d of %d file systems are listed", len(l.FileSystems), len(t.volumes))
			break
		}
		l.FileSystems = append(l.FileSystems, v.FileSystem)
	}
	return l
}

// list describes a file, and for a folder the page of its entries behind a name.
func (t *Tree) list(n node, self fileproto.Entry, after string) (fileproto.Listing, error) {
	l := fileproto.Listing{Self: &self}
	if n.volume != nil {
		l.Warning = n.volume.Warning
	}
	if self.Kind != fileproto.Folder {
		return l, nil
	}
	if self.Problem != "" {
		return l, refusal("", self.Failure())
	}
	names, err := t.folders.read(n.file)
	if err != nil {
		return l, err
	}
	i, _ := slices.BinarySearch(names, after+"\x00") // the least text that is greater
	for text := 0; i < len(names) && len(l.Entries) < fileproto.MaxEntries && text < fileproto.MaxPageText; {
		var e fileproto.Entry
		_, e, i = n.entryAt(names, i)
		l.Entries = append(l.Entries, e)
		text += len(e.Name) + len(e.Target) + len(e.Problem)
	}
	l.More = i < len(names)
	return l, nil
}
