package files

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/fault"
	"ringo/control/user/users"
	"ringo/internal/fileproto"
	"ringo/internal/panics"
)

const (
	// answerLimit is how long a request waits for the beginning of the helper's answer. Another node and ringoctl wait for
	// two minutes.
	answerLimit = 100 * time.Second
	// stallLimit is how long a download waits for the helper's next bytes. It has to list each folder first.
	stallLimit = 10 * time.Minute
	// releaseLimit is how long the end of a request waits until a snapshot's volumes are closed.
	releaseLimit = 10 * time.Second
	// requestHeap is the host memory of a request: the largest frame, what it decodes to, and buffers.
	requestHeap = 8 << 20
	readBuffer  = 32 << 10
)

var (
	errSlow        = errcode.Timeout.New(fmt.Sprintf("the helper VM that reads the files has not answered within %v, and goes on", answerLimit), "repeat the request")
	errSourceHangs = errcode.Timeout.New(fmt.Sprintf("the snapshot's pool or the backup's target has not answered within %v", answerLimit), "repeat the request when it does")
)

// call is a request to a helper.
type call struct {
	reader *reader
	about  v1.FileListing // as the request names the source: a snapshot may have been renamed since the reader began
	ctx    context.Context
	cancel context.CancelCauseFunc
	conn   net.Conn
	answer *bufio.Reader
	// limit ends the call when the helper is silent.
	limit *time.Timer
	ends  []func() // in reverse order
}

// ask sends a request to the helper of a source. The caller closes the call.
func (m *Manager) ask(ctx context.Context, u users.User, source v1.FileSource, q fileproto.Request) (_ *call, err error) {
	if len(fileproto.Unescape(q.Path)) > fileproto.MaxPath || strings.Contains(q.Path, "\x00") {
		return nil, fault.Field("path", "a path has at most %d bytes, and no NUL", fileproto.MaxPath)
	}
	if err := fault.Reserve(m.Heap, requestHeap, "a request for files"); err != nil {
		return nil, err
	}
	c := &call{}
	c.onClose(func() { m.Heap.Give(requestHeap) })
	defer func() {
		if err != nil {
			c.close()
		}
	}()
	c.ctx, c.cancel = context.WithCancelCause(ctx)
	c.limit = time.AfterFunc(answerLimit, func() { c.cancel(errSlow) })
	c.onClose(func() {
		c.limit.Stop()
		c.cancel(nil)
	})
	c.reader, err = inTime(c.ctx, m.Heap, func() (*reader, error) { return m.acquire(c.ctx, u, source) }, m.release)
	if errors.Is(err, errSlow) {
		return nil, errSourceHangs
	}
	if err != nil {
		return nil, err
	}
	c.onClose(c.release)
	c.about = c.reader.source.about
	c.about.Snapshot = source.Snapshot
	if err := c.connect(); err != nil {
		return nil, c.explain(err)
	}
	if err := fileproto.WriteRequest(c.conn, q); err != nil {
		return nil, c.explain(err)
	}
	return c, nil
}

func (c *call) onClose(f func()) { c.ends = append(c.ends, f) }

func (c *call) close() {
	for len(c.ends) > 0 {
		last := c.ends[len(c.ends)-1]
		c.ends = c.ends[:len(c.ends)-1]
		last()
	}
}

// release gives the reader back. It waits for that, so that the user's next request finds the snapshot free. A call that
// has reached its limit waits no longer: the pool may hang.
func (c *call) release() {
	released := make(chan struct{})
	panics.Go(func() {
		defer close(released)
		c.reader.manager.release(c.reader)
	})
	if errors.Is(context.Cause(c.ctx), errSlow) {
		return
	}
	select {
	case <-released:
	case <-time.After(releaseLimit):
	}
}

func (c *call) connect() (err error) {
	r := c.reader
	unwatch := context.AfterFunc(r.life, func() { c.cancel(context.Cause(r.life)) })
	c.onClose(func() { unwatch() })
	select {
	case <-r.ready:
	case <-c.ctx.Done():
		return c.ctx.Err()
	}
	if c.conn, err = r.helper.Dial(c.ctx); err != nil { // helper has not changed since acquire
		return err
	}
	context.AfterFunc(c.ctx, func() { c.conn.Close() })
	c.answer = bufio.NewReaderSize(c.conn, readBuffer)
	return nil
}

// explain turns an error of the connection or of the helper into one for the user.
func (c *call) explain(err error) error {
	if helper := c.reader.helper.Life(); helper.Err() != nil { // the connection may have broken before watch has seen that
		c.reader.fail(context.Cause(helper))
	}
	refusal, refused := errors.AsType[*fileproto.Error](err)
	switch {
	case refused && refusal.NotFound:
		return errcode.NotFound.Errorf("%s: %w", c.reader.source, err)
	case refused:
		return errcode.Conflict.Errorf("%s: %s", c.reader.source, c.reader.explain(refusal.Failure))
	case c.reader.life.Err() != nil:
		return context.Cause(c.reader.life)
	case c.ctx.Err() != nil:
		return context.Cause(c.ctx)
	}
	return errcode.PeerFailed.Errorf("the helper VM that reads the files: %w", err)
}

// isDamage reports whether a read has failed because of the backup itself, and so will fail again.
func isDamage(err error) bool { return errors.Is(err, backup.ErrDamaged) }

// List returns the file systems of a source if path is empty. Otherwise it describes a file, and for a folder the page of
// entries behind the name after.
func (m *Manager) List(ctx context.Context, u users.User, source v1.FileSource, path, after string) (v1.FileListing, error) {
	q := fileproto.Request{Path: path, After: after}
	c, err := m.ask(ctx, u, source, q)
	if err != nil {
		return v1.FileListing{}, err
	}
	defer c.close()
	found, err := fileproto.ReadListing(c.answer, q)
	if err != nil {
		return v1.FileListing{}, c.explain(err)
	}
	l := c.about
	l.Warnings = c.reader.notes()
	l.Failed = m.failures.get(u.Name, c.reader.source)
	if found.Warning != "" {
		l.Warnings = append(l.Warnings, found.Warning)
	}
	for _, f := range found.FileSystems {
		l.FileSystems = append(l.FileSystems, v1.FileSystem(f))
	}
	if found.Self != nil {
		l.File = new(c.reader.describe(*found.Self))
	}
	for _, e := range found.Entries {
		l.Entries = append(l.Entries, c.reader.describe(e))
	}
	if found.More {
		l.Next = l.Entries[len(l.Entries)-1].Name
	}
	return l, nil
}

func (r *reader) describe(e fileproto.Entry) v1.FileEntry {
	f := v1.FileEntry{Name: e.Name, Kind: string(e.Kind), Size: e.Size, Mode: e.Mode, UID: e.UID, GID: e.GID, Target: e.Target, Problem: r.explain(e.Failure())}
	if e.Modified != 0 {
		f.Modified = e.ModTime()
	}
	return f
}
