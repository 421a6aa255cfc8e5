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

// maxRetries is the number of consecutive attempts to reconnect. The delay starts at one second, and doubles each
// time.
const maxRetries = 5

var (
	// ErrInterrupted means that all attempts to reconnect have failed. A later Read tries again.
	ErrInterrupted = errors.New("the download is interrupted")
	// ErrChanged means that the file on the server has changed.
	ErrChanged = errors.New("the file has changed on the server during the download")
)

// File is a download in progress. It is not safe for concurrent use.
type File struct {
	// Size is the length that the server has announced.
	Size uint64
	// Verified means that the caller checks a checksum. The download may then resume even if the server cannot
	// prove that the file is unchanged, as on another mirror.
	Verified bool

	ctx         context.Context
	config      outbound.Config
	first, last *url.URL // the URL as given, and after redirects
	validator   string   // a strong ETag, or else Last-Modified, or empty
	body        io.ReadCloser
	at, skip    uint64 // at is the read offset; skip is how many bytes of body precede it
}

// Open requests a file. ctx applies to the whole download, including later reads.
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
	case encoding != "" && !strings.Contains("identity gzip x-gzip zstd", strings.ToLower(encoding)): // servers often announce a compressed file as an encoding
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

// unexpected turns io.EOF from a response body into an error, so that no caller mistakes it for the end of the
// file. It returns nil for any other error.
func unexpected(err error) error {
	if err == io.EOF {
		return errors.New("the server has closed the connection")
	}
	return nil
}

// resume requests the rest of the file from u. If the server ignores the range and sends the whole file, read
// skips the part that it already has.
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
		} else if size != f.Size || sameKind && now != f.validator && !f.Verified { // the server may have ignored If-Range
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
