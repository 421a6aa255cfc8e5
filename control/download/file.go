package download

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"ringo/control/outbound"
	"ringo/internal/limits"
	"ringo/internal/wait"
)

// maxRetries is how often in a row a connection is made again, after 1, 2, 4 and so on seconds.
const maxRetries = 5

var (
	// ErrInterrupted says that the server has failed for a while. A later Read tries again.
	ErrInterrupted = errors.New("the download is interrupted")
	// ErrChanged says that the server has another file now.
	ErrChanged = errors.New("the file has changed on the server during the download")
)

// File is a download. One goroutine at a time may use it.
type File struct {
	// Size is the length that the server has announced.
	Size uint64
	// Verified says that the caller compares a checksum. The download then resumes also where the server does not
	// prove that the file is the same, as at another mirror.
	Verified bool

	ctx         context.Context
	config      outbound.Config
	first, last *url.URL // as given, and where the file has come from
	validator   string   // a strong ETag, or else Last-Modified, or empty
	body        io.ReadCloser
	at, skip    uint64 // skip is how much of body lies before at
}

// Open requests a file. ctx ends all of the download.
func Open(ctx context.Context, c outbound.Config, u *url.URL) (*File, error) {
	a, err := get(ctx, c, u, u, header())
	if err != nil {
		return nil, err
	}
	switch encoding := a.Header.Get("Content-Encoding"); {
	case a.StatusCode != http.StatusOK:
		err = refusal(a)
	case a.ContentLength < 0:
		err = errors.New("the server does not tell the size of the file; the URL may be that of a web page")
	case a.ContentLength == 0:
		err = errors.New("the file is empty")
	case encoding != "" && !strings.Contains("identity gzip x-gzip zstd", strings.ToLower(encoding)): // a file's own compression is often announced so
		err = fmt.Errorf("the server sends the file in the encoding %s", limits.Quote(encoding))
	default:
		return &File{Size: uint64(a.ContentLength), ctx: ctx, config: c, first: u, last: a.Request.URL, validator: validatorOf(a), body: a.Body}, nil
	}
	a.Body.Close()
	return nil, err
}

func header() http.Header {
	return http.Header{"User-Agent": {"Ringo"}, "Accept-Encoding": {"identity"}}
}

func refusal(a *http.Response) error {
	return fmt.Errorf("%s answers %d %s", limits.Cut(a.Request.URL.Host, limits.QuotedText), a.StatusCode, http.StatusText(a.StatusCode))
}

func validatorOf(a *http.Response) string {
	if tag := a.Header.Get("ETag"); strings.HasPrefix(tag, `"`) {
		return tag
	}
	return a.Header.Get("Last-Modified")
}

// Read implements io.Reader.
func (f *File) Read(p []byte) (int, error) {
	if f.at == f.Size {
		return 0, io.EOF
	}
	for retry := 0; len(p) > 0; retry++ {
		n, err := f.read(p[:min(uint64(len(p)), f.Size-f.at)])
		f.at += uint64(n)
		if err != nil {
			f.Close()
		}
		switch {
		case n > 0 || err == nil:
			return n, nil
		case f.ctx.Err() != nil:
			return 0, f.ctx.Err()
		case errors.Is(err, ErrChanged) || errors.Is(err, errRedirect):
			return 0, err
		case f.validator == "" && !f.Verified:
			return 0, fmt.Errorf("the download has broken off, and resumes from this server only with a checksum: %w", err)
		case retry == maxRetries:
			return 0, fmt.Errorf("%w at byte %d of %d: %w", ErrInterrupted, f.at, f.Size, err)
		}
		wait.Sleep(f.ctx, time.Second<<retry)
	}
	return 0, nil
}

func (f *File) read(p []byte) (int, error) {
	if f.body == nil {
		if f.validator == "" && !f.Verified {
			return 0, io.ErrUnexpectedEOF
		}
		err := f.resume(f.last)
		if err != nil && f.last.String() != f.first.String() { // a signed URL expires, and a mirror may be gone
			err = f.resume(f.first)
		}
		if err != nil {
			return 0, err
		}
	}
	if _, err := io.CopyN(io.Discard, f.body, int64(f.skip)); err != nil {
		return 0, cmp.Or(unexpected(err), err)
	}
	f.skip = 0
	n, err := f.body.Read(p)
	return n, cmp.Or(unexpected(err), err)
}

// unexpected returns an error for the end of a body, which no caller may take for the end of the file.
func unexpected(err error) error {
	if err == io.EOF {
		return errors.New("the server has closed the connection")
	}
	return nil
}

// resume requests the rest. A server without ranges sends all again.
func (f *File) resume(u *url.URL) error {
	h := header()
	h.Set("Range", fmt.Sprintf("bytes=%d-", f.at))
	if f.validator != "" {
		h.Set("If-Range", f.validator)
	}
	a, err := get(f.ctx, f.config, f.first, u, h)
	if err != nil {
		return err
	}
	var from, to, size uint64
	now := validatorOf(a)
	switch a.StatusCode {
	case http.StatusOK:
		if a.ContentLength != int64(f.Size) || now != f.validator && !f.Verified {
			err = ErrChanged
		}
	case http.StatusPartialContent:
		_, err = fmt.Sscanf(a.Header.Get("Content-Range"), "bytes %d-%d/%d", &from, &to, &size)
		sameKind := now != "" && strings.HasPrefix(now, `"`) == strings.HasPrefix(f.validator, `"`)
		if err != nil || from > f.at {
			err = errors.New("the server answers with another part of the file than was asked for")
		} else if size != f.Size || sameKind && now != f.validator && !f.Verified { // it may ignore If-Range
			err = ErrChanged
		}
	case http.StatusRequestedRangeNotSatisfiable:
		err = ErrChanged
	default:
		err = refusal(a)
	}
	if err != nil {
		a.Body.Close()
		return err
	}
	f.body, f.skip, f.last = a.Body, f.at-from, a.Request.URL
	return nil
}

// Close ends the connection.
func (f *File) Close() {
	if f.body != nil {
		f.body.Close()
		f.body = nil
	}
}
