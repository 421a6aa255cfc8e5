package proxy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	v1 "ringo/api/v1"
)

// fakeNode answers the requests of a proxy.
type fakeNode func() *http.Response

func (n fakeNode) RoundTrip(*http.Request) (*http.Response, error) { return n(), nil }

func proxyTo(n fakeNode) *Proxy {
	p := New(Config{Keys: func() *keys.Node { return new(keys.Node) }})
	p.transport.RegisterProtocol("https", n)
	return p
}

// The public client has limits of its own, which must not cut the list of a large node.
func TestASlowNodeListsManyVMs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		vms := make([]v1.VM, 2000)
		for i := range vms {
			vms[i].Name = fmt.Sprint(strings.Repeat("x", 4<<10), i) // as long as a large definition
		}
		text, err := json.Marshal(vms)
		require.NoError(t, err)
		p := proxyTo(func() *http.Response {
			time.Sleep(time.Minute)
			return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(bytes.NewReader(text))}
		})
		got, err := p.asSystem("b").VMs().List(t.Context())
		require.NoError(t, err)
		require.Len(t, got, len(vms))
	})
}

// The public client would wait for a busy node. A node must not, since it is serving a request itself.
func TestABusyNodeIsAskedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		p := proxyTo(func() *http.Response {
			asked++
			return &http.Response{StatusCode: http.StatusServiceUnavailable, Header: http.Header{"Retry-After": {"1"}}, Body: http.NoBody}
		})
		_, err := p.asSystem("b").VMs().List(t.Context())
		var refusal *v1.Error
		require.ErrorAs(t, err, &refusal)
		require.Equal(t, http.StatusServiceUnavailable, refusal.Status)
		require.Equal(t, 1, asked)
	})
}
