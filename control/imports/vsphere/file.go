package vsphere

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"
)

// tries is how often a request is attempted without progress. If a file has never been read and seems locked,
// lockedTries applies instead.
const tries, lockedTries = 8, 3

// The range in a request grows from firstRange to maxRange while reads are sequential. On a seek, up to maxSkip
// bytes are read and discarded, which is cheaper than a new connection.
const (
	firstRange = 256 << 10
	maxRange   = 1 << 30
	maxSkip    = 256 << 10
)

// ErrLocked is wrapped in the error for a file that the server answers with status 500, since a lock is the likely
// cause.
var ErrLocked = errors.New("a running VM may have locked the file")

// File is a file in a datastore. Sequential reads share one request. A request that breaks is resumed where it
// stopped.
type File struct {
	Size     int64
	Modified string // as the server says it

	session *Session
	ctx     context.Context
	name    string
	url     string

	mu     sync.Mutex // guards the rest
	body   io.ReadCloser
	cancel context.CancelFunc // of the request
	at     int64              // the file offset of the next byte in body
	end    int64              // the file offset at which body ends
	span   int64              // the length of the next request's range
	served bool               // some bytes have been received
	failed error              // set once all tries have failed
}

// refusal is an answer that another try would not change.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

// Open finds a file of a VM's datacenter. ctx ends its reads.
func (s *Session) Open(ctx context.Context, e Entry, datastore, path string) (*File, error) {
	// vCenter Server decodes the names in the query twice. Since that is undocumented, try the other form too.
	once, twice := [2]string{e.datacenter, datastore}, [2]string{escapeAgain(e.datacenter), escapeAgain(datastore)}
	first, second := once, twice
	if s.content.str("about", "apiType") == "VirtualCenter" {
		first, second = twice, once
	}
	f, err := s.open(ctx, first[0], first[1], "["+datastore+"] ", path)
	if errors.Is(err, fs.ErrNotExist) && first != second {
		return s.open(ctx, second[0], second[1], "["+datastore+"] ", path)
	}
	return f, err
}

// escapeAgain escapes the characters that a second decoding would change.
var escapeAgain = strings.NewReplacer("%", "%25", "+", "%2B", "&", "%26").Replace

func (s *Session) open(ctx context.Context, dcPath, dsName, prefix, path string) (*File, error) {
	query := url.Values{"dsName": {dsName}}
	if dcPath != "" {
		query.Set("dcPath", dcPath)
	}
	u := url.URL{Scheme: "https", Host: s.config.Host, Path: "/folder/" + path, RawQuery: query.Encode()}
	f := &File{session: s, ctx: ctx, name: prefix + path, url: u.String(), span: firstRange}
	defer f.Close()
	err := f.retry(func() (bool, error) {
		answer, err := f.request(http.MethodHead)
		if err == nil {
			f.Size, f.Modified = answer.ContentLength, answer.Header.Get("Last-Modified")
			if f.Size < 0 {
				err = refusal{errors.New("the server does not say its size")}
			}
		}
		return false, err
	})
	return f, err
}

// retry repeats f until it succeeds, or stops to make progress.
func (f *File) retry(try func() (progress bool, err error)) error {
	for n := 1; ; n++ {
		progress, err := try()
		if err == nil {
			return nil
		}
		f.disconnect()
		if progress {
			n = 0
		}
		if _, refused := errors.AsType[refusal](err); refused || n == tries || n == lockedTries && !f.served && errors.Is(err, ErrLocked) {
			return fmt.Errorf("%.200q on %s: %w", f.name, f.session.config.Host, err)
		}
		if err := sleep(f.ctx, time.Duration(n)*f.session.config.Retry); err != nil || f.ctx.Err() != nil {
			return f.ctx.Err()
		}
	}
}

// watch ends the request if what the caller does next takes too long.
func (f *File) watch() (stop func() bool) {
	return time.AfterFunc(f.session.config.Stall, f.cancel).Stop
}

// request asks for the file from f.at to f.end.
func (f *File) request(method string) (*http.Response, error) {
	var ctx context.Context
	ctx, f.cancel = context.WithCancel(f.ctx)
	defer f.watch()()
	r, err := http.NewRequestWithContext(ctx, method, f.url, nil)
	if err != nil {
		return nil, refusal{err}
	}
	if f.at > 0 || f.end < f.Size {
		r.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", f.at, f.end-1))
	}
	answer, err := f.session.do(r)
	if err != nil {
		return nil, brokenOff(ctx, err)
	}
	f.body = answer.Body
	switch status := answer.StatusCode; {
	case status == http.StatusOK && f.at == 0:
		f.end = f.Size
	case status == http.StatusPartialContent && strings.HasPrefix(answer.Header.Get("Content-Range"), fmt.Sprintf("bytes %d-", f.at)):
	case status == http.StatusOK || status == http.StatusPartialContent:
		return nil, refusal{errors.New("the server does not send the range that was asked for")}
	case status == http.StatusUnauthorized:
		if err := f.session.renew(ctx); err != nil {
			return nil, err
		}
		return nil, errors.New("the session has expired")
	case status == http.StatusNotFound:
		return nil, refusal{fs.ErrNotExist}
	case status == http.StatusForbidden:
		return nil, refusal{errNoPrivilege}
	case status < http.StatusInternalServerError:
		return nil, refusal{fmt.Errorf("the server answers with status %d", status)}
	case status > http.StatusInternalServerError:
		return nil, fmt.Errorf("the server answers with status %d", status)
	default:
		return nil, fmt.Errorf("the server answers with status %d; %w", status, ErrLocked)
	}
	return answer, nil
}

var errNoPrivilege = errors.New(`access is denied; the user needs the datastore's privileges "Browse datastore" and "Low level file operations"`)

// renew logs in again after a download was refused, unless the session is still valid.
func (s *Session) renew(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.callTime)
	defer cancel()
	if valid, err := s.isValid(ctx); err != nil {
		return err
	} else if valid {
		return refusal{errNoPrivilege}
	}
	if err := s.login(ctx); err != nil {
		return refusal{err} // further tries could lock the account
	}
	return nil
}

// brokenOff keeps a stall from looking like the user's Ctrl-C.
func brokenOff(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return errors.New("the server has stopped sending")
	}
	return fmt.Errorf("the connection has broken off: %v", err)
}

// ReadAt implements io.ReaderAt.
func (f *File) ReadAt(p []byte, offset int64) (n int, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.failed != nil {
		return 0, f.failed
	}
	if offset != f.at {
		f.seek(offset)
	}
	want := int(max(0, min(int64(len(p)), f.Size-offset)))
	f.failed = f.retry(func() (bool, error) {
		before := n
		for n < want {
			got, err := f.read(p[n:want])
			n += got
			if err != nil && n < want {
				return n > before, err
			}
		}
		return true, nil
	})
	if f.failed == nil && n < len(p) {
		return n, io.EOF
	}
	return n, f.failed
}

// seek moves to an offset, within the current request if possible.
func (f *File) seek(offset int64) {
	to := f.end
	if offset > f.at && offset < f.end {
		to = offset
	}
	if f.body != nil && to-f.at <= maxSkip {
		stop := f.watch()
		n, err := io.CopyN(io.Discard, f.body, to-f.at)
		f.at += n
		if stop() && err == nil && f.at < f.end {
			return
		}
	}
	f.disconnect()
	if offset != f.at {
		f.at, f.span = offset, firstRange
	}
}

func (f *File) read(p []byte) (int, error) {
	if f.body == nil {
		f.end, f.span = min(f.Size, f.at+max(f.span, int64(len(p)))), min(4*f.span, maxRange)
		answer, err := f.request(http.MethodGet)
		if err != nil {
			return 0, err
		}
		_, size, partial := strings.Cut(answer.Header.Get("Content-Range"), "/")
		if answer.ContentLength >= 0 && answer.ContentLength != f.end-f.at || partial && size != "*" && size != fmt.Sprint(f.Size) {
			return 0, refusal{errors.New("its size has changed")}
		}
	}
	f.served = true
	stop := f.watch()
	n, err := f.body.Read(p[:min(int64(len(p)), f.end-f.at)])
	f.at += int64(n)
	if !stop() && err != nil {
		err = errors.New("the server has stopped sending")
	} else if err != nil {
		err = fmt.Errorf("the connection has broken off: %v", err)
	}
	if f.at == f.end {
		f.disconnect()
		return n, nil
	}
	return n, err
}

func (f *File) disconnect() {
	if f.body != nil {
		f.body.Close()
	}
	if f.cancel != nil {
		f.cancel()
	}
	f.body, f.cancel = nil, nil
}

// Close ends the file's request. A later read sends another.
func (f *File) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.disconnect()
	return nil
}
