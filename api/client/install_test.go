package client

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// slowNode returns a client whose node takes some time for each answer.
func slowNode(takes time.Duration) *Client {
	dial := func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			if r, err := http.ReadRequest(bufio.NewReader(far)); err == nil {
				_, _ = io.Copy(io.Discard, r.Body)
				time.Sleep(takes)
				_, _ = io.WriteString(far, "HTTP/1.1 204 No Content\r\n\r\n")
			}
		}()
		return near, nil
	}
	return Over(&http.Transport{DialTLSContext: dial, ResponseHeaderTimeout: answerTime}, "node")
}

func TestInstallWaitsForASlowDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const takes = 10 * time.Minute
		c := slowNode(takes)
		require.NoError(t, Node{c}.Install(t.Context(), v1.Install{Disk: "sda"}, strings.NewReader("image"), 5))
		require.ErrorContains(t, c.Do(t.Context(), http.MethodPost, "/v1/other", "", nil, nil), "timeout")
		time.Sleep(takes)
	})
}
