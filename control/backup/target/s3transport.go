package target

import (
	"errors"
	"io"
	"net/http"
	"sync"
)

// maxDocument bounds a response that is not an object's content. A page of a listing has under 1 MiB.
const maxDocument = 2 << 20

// boundedTransport limits the responses that the S3 library reads to their end.
type boundedTransport struct{ http.RoundTripper }

func (t boundedTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	a, err := t.RoundTripper.RoundTrip(q)
	if err == nil && (q.Header.Get("Range") == "" || a.StatusCode != http.StatusOK && a.StatusCode != http.StatusPartialContent) {
		a.Body = &boundedBody{a.Body, maxDocument}
	}
	return a, err
}

var errTooLong = errors.New("the server's answer is too long")

type boundedBody struct {
	io.ReadCloser
	left int
}

func (b *boundedBody) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, errTooLong
	}
	n, err := b.ReadCloser.Read(p[:min(len(p), b.left)])
	b.left -= n
	return n, err
}

// revocableReader is the body of a request, which net/http may still read after the request has failed.
type revocableReader struct {
	mu   sync.Mutex
	from io.Reader
}

func (r *revocableReader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.from == nil {
		return 0, io.ErrClosedPipe
	}
	return r.from.Read(p)
}

func (r *revocableReader) revoke() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.from = nil
}
