package client

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// busyNode answers 503 so many times before each request that it passes on.
type busyNode struct {
	next           http.RoundTripper
	times, refused int
	retryAfter     string
}

func (n *busyNode) RoundTrip(r *http.Request) (*http.Response, error) {
	n.refused++
	if n.refused%(n.times+1) == 0 {
		return n.next.RoundTrip(r)
	}
	if r.Body != nil {
		_, _ = io.Copy(io.Discard, r.Body)
	}
	w := httptest.NewRecorder()
	if n.retryAfter != "" {
		w.Header().Set("Retry-After", n.retryAfter)
	}
	w.WriteHeader(http.StatusServiceUnavailable)
	return w.Result(), nil
}

func (n *busyNode) client() *Client {
	return &Client{host: "node", retry: time.Second, http: &http.Client{Transport: n}}
}

// busyParts refuses the first parts of an upload.
type busyParts struct {
	oneVolume
	busy busyNode
}

func (n *busyParts) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodPatch {
		return n.busy.RoundTrip(r)
	}
	return n.oneVolume.RoundTrip(r)
}

func TestTransfersSurviveABusyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		content := bytes.Repeat([]byte("data"), 2000)
		node := new(busyParts)
		node.busy = busyNode{next: &node.oneVolume, times: 3, retryAfter: "5"}
		c := &Client{host: "node", retry: time.Second, http: &http.Client{Transport: node}}
		require.NoError(t, c.Upload(t.Context(), "main/a", bytes.NewReader(content), int64(len(content)), nil))
		require.Equal(t, content, node.content)

		var got bytes.Buffer
		c = (&busyNode{next: &node.oneVolume, times: 2 * busyTries, retryAfter: "5"}).client()
		require.NoError(t, c.Download(t.Context(), "main/a", &got, nil))
		require.Equal(t, content, got.Bytes())
	})
}

func TestWaitForATaskOutlastsABusyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := (&busyNode{next: new(oneVolume), times: 100, retryAfter: "5"}).client()
		require.NoError(t, c.Wait(t.Context(), "a", nil))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		require.ErrorIs(t, c.Wait(ctx, "a", nil), context.DeadlineExceeded)
	})
}

func TestOnlyARequestThatWasNotBegunIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		post := func(n *busyNode) (u v1.Upload, err error) {
			n.next = new(oneVolume)
			err = n.client().Do(t.Context(), http.MethodPost, "/v1/uploads", "", v1.NewUpload{Size: 7}, &u)
			return u, err
		}
		began := time.Now()
		u, err := post(&busyNode{times: busyTries - 1, retryAfter: "5"})
		require.NoError(t, err)
		require.EqualValues(t, 7, u.Size)
		require.Equal(t, (busyTries-1)*5*time.Second, time.Since(began))

		for retryAfter, want := range map[string]int{"": 1, "5": busyTries} {
			n := &busyNode{times: 100, retryAfter: retryAfter}
			_, err := post(n)
			require.ErrorAs(t, err, new(*v1.Error))
			require.Equal(t, want, n.refused)
		}
	})
}
