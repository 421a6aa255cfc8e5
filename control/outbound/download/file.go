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
	// Size is the length that the server has announced. If it has announced none, Size is 0 until the length shows.
	Size uint64
	// Verified means that the caller checks a checksum. The download may then resume even if the server cannot
	// prove that the file is unchanged, as on another mirror, and may follow a redirect from https to http.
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
	return open(&File{ctx: ctx, config: c, first: u})
}

// OpenVerified requests a file whose checksum the caller checks. It sets File.Verified before the first request.
func OpenVerified(ctx context.Context, c outbound.Config, u *url.URL) (*File, error) {
	return open(&File{ctx: ctx, config: c, first: u, Verified: true})
}

func open(f *File) (*File, error) {
	a, err := f.get(f.first, header())
	if err != nil {
		return nil, err
	}
	switch {
	case a.StatusCode != http.StatusOK:
		err = refusal(a)
	case a.ContentLength == 0:
		err = errors.New("the file is empty")
	case a.ContentLength < 0 && strings.HasPrefix(http.DetectContentType([]byte(peek(a))), "text/html"):
		err = errors.New("the server sends a web page, and no file")
	default:
		err = checkEncoding(a, f.Verified)
	}
	if err != nil {
		a.Body.Close()
		return nil, err
	}
	f.Size = uint64(max(a.ContentLength, 0))
	f.last, f.validator, f.body = a.Request.URL, validatorOf(a), a.Body
	return f, nil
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
	if f.Size != 0 && f.at == f.Size {
		return 0, io.EOF
	}
	for retry := 0; len(p) > 0; retry++ {
		n, err := f.read(p)
		f.at += uint64(n)
		if err != nil {
			f.Close()
		}
		switch {
		case n > 0 || err == nil:
			return n, nil
		case err == io.EOF && f.at == 0:
			return 0, errors.New("the file is empty: the server announces no size, and sends nothing")
		case err == io.EOF:
			return 0, io.EOF
		case f.ctx.Err() != nil:
			return 0, f.ctx.Err()
		case errors.Is(err, ErrChanged) || errors.Is(err, errRedirect):
			return 0, err
		case f.validator == "" && !f.Verified:
			return 0, fmt.Errorf("the download has broken off, and resumes from this server only with a checksum: %w", err)
		case retry == maxRetries && f.Size == 0:
			return 0, fmt.Errorf("%w at byte %d: %w", ErrInterrupted, f.at, err)
		case retry == maxRetries:
			return 0, fmt.Errorf("%w at byte %d of %d: %w", ErrInterrupted, f.at, f.Size, err)
		}
		wait.Sleep(f.ctx, time.Second<<retry)
	}
	return 0, nil
}

// read makes one attempt. It returns io.EOF only at the end of the file.
func (f *File) read(p []byte) (int, error) {
	if f.body == nil {
		if f.validator == "" && !f.Verified {
			return 0, io.ErrUnexpectedEOF
		}
		err := f.resume(f.last)
		if err != nil && err != io.EOF && f.last.String() != f.first.String() { // a signed URL expires, and a mirror may be gone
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
	if f.Size != 0 {
		p = p[:min(uint64(len(p)), f.Size-f.at)]
	}
	n, err := f.body.Read(p)
	if err == io.EOF && f.Size == 0 { // a chunked body that breaks off gives another error
		f.Size = f.at + uint64(n)
	}
	if err == io.EOF && f.at+uint64(n) == f.Size {
		return n, io.EOF
	}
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
	a, err := f.get(u, h)
	if err != nil {
		return err
	}
	var from, to, size uint64
	now := validatorOf(a)
	switch a.StatusCode {
	case http.StatusOK:
		size = uint64(max(a.ContentLength, 0))
		if f.isOtherSize(size) || now != f.validator && !f.Verified {
			err = ErrChanged
		}
	case http.StatusPartialContent:
		known := strings.Replace(a.Header.Get("Content-Range"), "/*", "/0", 1)
		_, err = fmt.Sscanf(known, "bytes %d-%d/%d", &from, &to, &size)
		sameKind := now != "" && strings.HasPrefix(now, `"`) == strings.HasPrefix(f.validator, `"`)
		if err != nil || from > f.at {
			err = errors.New("the server answers with another part of the file than was asked for")
		} else if f.isOtherSize(size) || sameKind && now != f.validator && !f.Verified { // the server may have ignored If-Range
			err = ErrChanged
		}
	case http.StatusRequestedRangeNotSatisfiable:
		err = ErrChanged
		if f.Size == 0 && a.Header.Get("Content-Range") == fmt.Sprint("bytes */", f.at) { // only the body's end mark was missing
			f.Size, err = f.at, io.EOF
		}
	default:
		err = refusal(a)
	}
	if err != nil {
		a.Body.Close()
		return err
	}
	f.body, f.skip, f.last = a.Body, f.at-from, a.Request.URL
	f.Size = cmp.Or(f.Size, size)
	return nil
}

// isOtherSize reports whether a size that the server announces now cannot be the file's. 0 stands for none.
func (f *File) isOtherSize(size uint64) bool {
	return size != 0 && (size < f.at || f.Size != 0 && size != f.Size)
}

// Close ends the connection.
func (f *File) Close() {
	if f.body != nil {
		f.body.Close()
		f.body = nil
	}
}
