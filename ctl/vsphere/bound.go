package vsphere

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"time"
)

// budgetKey is the key of the bytes that the answers within a context may still have.
type budgetKey struct{}

var errTooLong = errors.New("the server's answer is too long")

// bound limits the time of calls, and the size of all their answers, which govmomi keeps in memory.
func (s *Session) bound(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	left := new(atomic.Int64)
	left.Store(s.answerBytes)
	return context.WithTimeout(context.WithValue(ctx, budgetKey{}, left), limit)
}

// boundedTransport charges each answer to the budget of its request's context, if that has one.
type boundedTransport struct{ http.RoundTripper }

func (t boundedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := t.RoundTripper.RoundTrip(r)
	if left, ok := r.Context().Value(budgetKey{}).(*atomic.Int64); ok && err == nil {
		answer.Body = boundedBody{answer.Body, left}
	}
	return answer, err
}

type boundedBody struct {
	io.ReadCloser
	left *atomic.Int64
}

func (b boundedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if b.left.Add(-int64(n)) < 0 {
		return 0, errTooLong
	}
	return n, err
}
