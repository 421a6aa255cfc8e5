package restore

import (
	"archive/tar"
	"context"
	"fmt"
	"io"
	"time"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/backup"
)

// feedIdle bounds a restore's wait for its client.
const feedIdle = 10 * time.Minute

// fileFeed carries the files of a backup folder from a client's requests to a task.
type fileFeed struct {
	wanted chan v1.WantedFiles // is offered while the task waits
	parts  chan feedPart
	ended  chan struct{}
	turn   uint64 // only the task uses it
}

// feedPart is the body of a request. The task closes read when it needs it no more.
type feedPart struct {
	turn  uint64
	files io.Reader
	read  chan struct{}
}

func newFileFeed() *fileFeed {
	return &fileFeed{wanted: make(chan v1.WantedFiles), parts: make(chan feedPart), ended: make(chan struct{})}
}

func (f *fileFeed) close() { close(f.ended) }

// send hands a part to the task, and returns what that wants afterwards.
func (f *fileFeed) send(ctx context.Context, turn uint64, files io.Reader) (v1.WantedFiles, error) {
	part := feedPart{turn, files, make(chan struct{})}
	select {
	case f.parts <- part:
		<-part.read
	case <-f.ended:
	case <-ctx.Done():
	}
	select {
	case w := <-f.wanted:
		return w, nil
	case <-f.ended:
		return v1.WantedFiles{Files: []string{}}, nil
	case <-ctx.Done():
		return v1.WantedFiles{}, ctx.Err()
	}
}

// fetch is a backup.Fetch. After a part has broken off, it asks for the rest again.
func (f *fileFeed) fetch(ctx context.Context, names []string, got func(int, io.Reader) error) error {
	f.turn++
	for done := 0; done < len(names); {
		select {
		case f.wanted <- v1.WantedFiles{Turn: f.turn, Files: names[done:]}:
		case part := <-f.parts:
			if part.turn != f.turn {
				close(part.read)
				continue
			}
			f.turn++
			n, err := part.pass(names[done:], func(i int, content io.Reader) error { return got(done+i, content) })
			done += n
			if err != nil {
				return err
			}
		case <-time.After(feedIdle):
			return errcode.Timeout.New(fmt.Sprintf("the client has sent nothing for %.0f minutes", feedIdle.Minutes()), "keep the page open until the restore has ended")
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// pass calls got for each named file in the part, and returns how many files it has passed. A broken stream is not
// an error.
func (p feedPart) pass(names []string, got func(int, io.Reader) error) (int, error) {
	defer close(p.read)
	body := &watchedReader{Reader: p.files}
	files := tar.NewReader(body)
	for i, name := range names {
		h, err := files.Next()
		switch {
		case err == io.EOF || err == nil && h.Name != name:
			err = backup.Missing(name)
		case err != nil:
			err = errcode.Invalid.New("the files have not come as a tar stream: "+err.Error(), "")
		default:
			err = got(i, files)
		}
		if err != nil && body.broken {
			return i, nil
		} else if err != nil {
			return i, err
		}
	}
	return len(names), nil
}

// watchedReader notes that its reader has failed.
type watchedReader struct {
	io.Reader
	broken bool
}

func (r *watchedReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.broken = r.broken || err != nil && err != io.EOF
	return n, err
}
