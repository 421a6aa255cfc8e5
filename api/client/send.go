package client

import (
	"errors"
	"net/http"
	"strconv"
	"time"

	"ringo/internal/wait"
)

const (
	// busyTries is how often a request is sent to a busy node, which holds each for up to 15 s.
	busyTries = 6
	// longestRetryAfter bounds the wait between them, in seconds.
	longestRetryAfter = 30
)

// busyError is a 503 with Retry-After: the node has not begun the request.
type busyError struct {
	error
	after time.Duration
}

func (e busyError) Unwrap() error { return e.error }

func isBusy(err error) bool { return errors.As(err, new(busyError)) }

// send sends a request, and returns the answer if it is a success. It repeats
// the request while the node is busy, unless the request's body can be read
// only once.
func (c *Client) send(r *http.Request) (*http.Response, error) {
	for tries := 1; ; tries++ {
		a, err := c.sendOnce(r)
		busy, ok := errors.AsType[busyError](err)
		if !ok || c.relayed || tries == busyTries || r.Body != nil && r.GetBody == nil {
			return a, err
		}
		if !wait.Sleep(r.Context(), busy.after) {
			return nil, errors.Join(err, r.Context().Err())
		}
		if r = r.Clone(r.Context()); r.GetBody != nil {
			if r.Body, err = r.GetBody(); err != nil {
				return nil, err
			}
		}
	}
}

func (c *Client) sendOnce(r *http.Request) (*http.Response, error) {
	do := c.http.Do
	if c.relayed {
		do = c.http.Transport.RoundTrip
	}
	a, err := do(r)
	if err != nil {
		return nil, err
	}
	if a.StatusCode < http.StatusBadRequest {
		return a, nil
	}
	err = refusal(a, r.Method+" "+r.URL.Path)
	if seconds, wrong := strconv.Atoi(a.Header.Get("Retry-After")); wrong == nil && a.StatusCode == http.StatusServiceUnavailable {
		err = busyError{err, time.Duration(min(max(seconds, 1), longestRetryAfter)) * c.retry}
	}
	return nil, err
}
