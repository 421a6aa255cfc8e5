package files

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/user/users"
	"ringo/internal/fileproto"
)

const writeBuffer = 64 << 10

// Selection says what to download.
type Selection struct {
	Path string
	// Format is one of v1's formats. Without one, a file is raw and a folder a zip file.
	Format string
	// SkipUnreadable has a zip file list what cannot be read. Otherwise such a file fails the download.
	SkipUnreadable bool
}

// ShortPath returns as much of the path as an entry of the audit log has room for. It keeps the file's own name.
func (s Selection) ShortPath() string {
	const head, tail = 80, 160
	short := s.Path
	if len(short) > head+tail {
		short = path.Clean(short)
	}
	if len(short) > head+tail {
		short = strings.ToValidUTF8(short[:head]+"..."+short[len(short)-tail:], "")
	}
	return short
}

// Download is a file or a folder whose content comes next.
type Download struct {
	Selection
	// Source names the backup or the snapshot.
	Source v1.FileListing
	Root   fileproto.Item

	manager *Manager
	user    string
	call    *call
	stream  *fileproto.Reader
}

// Download begins a download. Whatever can be known to fail it fails here. The caller closes the result.
func (m *Manager) Download(ctx context.Context, u users.User, source v1.FileSource, s Selection) (*Download, error) {
	switch {
	case s.Path == "":
		return nil, fault.Field("path", "name a file or a folder")
	case s.Format != "" && s.Format != v1.FileFormatRaw && s.Format != v1.FileFormatZip && s.Format != v1.FileFormatStream:
		return nil, fault.Field("format", "found %.20q, expected raw, zip or stream", s.Format)
	}
	c, err := m.ask(ctx, u, source, fileproto.Request{Path: s.Path, Content: true})
	if err != nil {
		return nil, err
	}
	d := &Download{Selection: s, Source: c.about, manager: m, user: u.Name, call: c}
	err = d.readRoot()
	m.failures.set(u.Name, c.reader.source, err)
	if err != nil {
		c.close()
		return nil, err
	}
	return d, nil
}

func (d *Download) readRoot() (err error) {
	watched := &stallReader{call: d.call}
	d.stream = fileproto.NewReader(watched)
	if d.Root, err = d.stream.Next(); err != nil {
		return d.call.explain(err)
	}
	d.call.limit.Stop()
	watched.begun = true
	isFile := d.Root.Kind == fileproto.File
	if d.Format == "" {
		d.Format = v1.FileFormatZip
		if isFile {
			d.Format = v1.FileFormatRaw
		}
	}
	switch {
	case d.Root.Problem != "":
		return d.unreadable(d.Path, d.Root.Failure())
	case !isFile && d.Root.Kind != fileproto.Folder:
		return errcode.Conflict.Errorf("%s is a device, a pipe or a socket, and has no content", d.Path)
	case !isFile && d.Format == v1.FileFormatRaw:
		return fault.Field("format", "%s is a folder, which comes as zip or stream", d.Path)
	}
	return nil
}

// stallReader ends a download whose helper has fallen silent. The time in which the client does not read does not count.
type stallReader struct {
	call  *call
	begun bool // until then, the limit for the beginning of the answer applies
}

func (s *stallReader) Read(p []byte) (int, error) {
	c := s.call
	if s.begun && c.answer.Buffered() == 0 {
		c.limit.Reset(stallLimit)
		defer c.limit.Stop()
	}
	return c.answer.Read(p)
}

func (d *Download) unreadable(path string, why fileproto.Failure) error {
	return errcode.Conflict.Errorf("%s cannot be read: %s", path, d.call.reader.explain(why))
}

// Close ends the download.
func (d *Download) Close() { d.call.close() }

// Send writes the content. After an error, what it has written is not whole, and the caller must make that plain.
func (d *Download) Send(w io.Writer) error {
	client := &clientWriter{to: w}
	out := bufio.NewWriterSize(client, writeBuffer)
	var err error
	switch d.Format {
	case v1.FileFormatRaw:
		err = d.content(d.Root, out)
	case v1.FileFormatZip:
		err = d.sendZip(out)
	default:
		err = d.sendStream(out)
	}
	if err == nil {
		return out.Flush()
	}
	if client.failed || errors.Is(context.Cause(d.call.ctx), context.Canceled) { // the client has left
		return err
	}
	d.call.reader.warn("a download has failed", err)
	d.manager.failures.set(d.user, d.call.reader.source, err)
	if d.Format == v1.FileFormatStream {
		return errors.Join(err, fileproto.NewWriter(out).Fail(fault.Summary(err)), out.Flush())
	}
	return err
}

// clientWriter tells a client's failure from the helper's.
type clientWriter struct {
	to     io.Writer
	failed bool
}

func (w *clientWriter) Write(p []byte) (int, error) {
	n, err := w.to.Write(p)
	w.failed = w.failed || err != nil
	return n, err
}

// each calls f with each file of the stream, from the root on.
func (d *Download) each(f func(fileproto.Item) error) error {
	for item := d.Root; ; {
		if err := f(item); err != nil {
			return err
		}
		var err error
		if item, err = d.stream.Next(); err == io.EOF {
			return nil
		} else if err != nil {
			return d.call.explain(err)
		}
	}
}

// content copies the current file, for a format that cannot mark a file as broken.
func (d *Download) content(item fileproto.Item, to io.Writer) error {
	err := d.stream.Content(zeroFiller{to, d.call.ctx})
	if broken, ok := errors.AsType[*fileproto.BrokenError](err); ok {
		return d.unreadable(item.Path, broken.Failure)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", item.Path, d.call.explain(err))
	}
	return nil
}

// sendStream writes the stream anew, so that the client gets only what has been checked.
func (d *Download) sendStream(out io.Writer) error {
	w := fileproto.NewWriter(out)
	err := d.each(func(item fileproto.Item) error {
		item.SetFailure(fileproto.Failure{Text: d.call.reader.explain(item.Failure())})
		if err := w.Entry(item.Entry, item.Depth); err != nil || !item.HasContent() {
			return err
		}
		err := d.stream.Content(w)
		if broken, ok := errors.AsType[*fileproto.BrokenError](err); ok {
			return w.Break(fileproto.Failure{Text: d.call.reader.explain(broken.Failure)})
		}
		if err != nil {
			return d.call.explain(err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return w.End()
}

// zeroFiller writes the holes of a file as zeroes. A hole may have terabytes, during which nothing is read from the
// helper, so only ctx tells that the download has been ended.
type zeroFiller struct {
	io.Writer
	ctx context.Context
}

func (z zeroFiller) Skip(n uint64) error {
	zeroes := make([]byte, min(n, writeBuffer))
	for n > 0 {
		if err := z.ctx.Err(); err != nil {
			return err
		}
		written, err := z.Write(zeroes[:min(n, writeBuffer)])
		if err != nil {
			return err
		}
		n -= uint64(written)
	}
	return nil
}
