package server_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/quota"
	"ringo/internal/limits"
	"ringo/node"
	"ringo/node/store"
	"ringo/testkit/alloctest"
	"ringo/testkit/tier"
)

func TestEveryRouteTakesExcessiveInput(t *testing.T) { sendExcess(t, 59) }

func TestEveryFieldTakesExcessiveInput(t *testing.T) {
	tier.Long(t)
	sendExcess(t, 1)
}

// sendExcess sends each route of the OpenAPI description one in so many of its inputs.
func sendExcess(t *testing.T, stride int) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(long) })
		i := install(t)
		i.Customize = func(h *node.Host) { h.Memory = 400 << 20 }
		s := &site{i.Add("web"), t}
		b, token := s.browser(), s.token("ann", v1.NewToken{}).Token
		_, text, _ := s.ask(b, http.MethodGet, "/v1/openapi.json", "")
		api := parseAPI(t, text)
		known, paths := schemas(api["components"].(object)["schemas"].(object)), api["paths"].(object)
		texts, bodies, sent := excessiveTexts(), excessiveBodies(), 0
		for _, path := range slices.Sorted(maps.Keys(paths)) {
			for _, method := range slices.Sorted(maps.Keys(paths[path].(object))) {
				op := paths[path].(object)[method].(object)
				inputs := excessiveHeads(op)
				if body, ok := op["requestBody"].(object); ok {
					inputs = append(inputs, bodies...)
					if content, ok := body["content"].(object)["application/json"].(object); ok {
						inputs = append(inputs, known.fieldInputs("", content["schema"], texts)...)
					}
				}
				for _, x := range inputs {
					sent++
					if x.always || sent%stride == 0 {
						s.checkExcess(b, token, strings.ToUpper(method), path, x)
					}
				}
			}
		}
		require.Greater(t, sent, 2000)
	})
}

var anyParameter = regexp.MustCompile(`{\w+}`)

// checkExcess bounds what a request allocates, in the client and the network too, and its answer.
func (s *site) checkExcess(b *http.Client, token, method, path string, x excess) {
	const longestAnswer = 2 * limits.RequestBytes // a definition is returned
	const mostForValues = 640 << 20               // mostly garbage of the YAML parser
	what := fmt.Sprintf("%s %s, %s", method, path, x.name)
	ctx, cancel := context.WithTimeout(s.t.Context(), 3*time.Second) // ends a stream
	defer cancel()
	url := "https://" + s.Address + anyParameter.ReplaceAllString(path, cmp.Or(x.segment, "other")) + "?" + x.query
	r, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(x.body))
	require.NoError(s.t, err)
	r.Header.Set("Authorization", "Bearer "+token)
	if x.body != "" {
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("If-Match", "*")
	} else if x.header[0] != "" {
		r.Header.Set(x.header[0], x.header[1])
	}
	var status int
	var answer []byte
	allocated := alloctest.Allocated(func() {
		a, err := b.Do(r)
		require.NoError(s.t, err, what)
		defer a.Body.Close()
		status = a.StatusCode
		answer, _ = io.ReadAll(a.Body)
	})
	bound := int64(alloctest.Slack + 4<<20 + 192*len(x.body) + min(16<<10*x.values, mostForValues))
	if status < http.StatusBadRequest && x.body != "" { // it is stored, so it is parsed and written several times
		bound += int64(8<<20 + 512*len(x.body))
		require.NoError(s.t, s.Node.Editor.Define("other", []byte("{name: other, memory: 8M, kernel: talk}"), store.Any))
	}
	if allocated > bound {
		s.t.Errorf("%s: %d KiB allocated; the bound is %d KiB", what, allocated>>10, bound>>10)
	}
	switch refusal := status >= http.StatusBadRequest; {
	case status == http.StatusInternalServerError, bytes.Contains(answer, []byte("not enough memory")), x.mustRefuse && !refusal,
		status == http.StatusUnauthorized && path != "/v1/login" && path != "/v1/directory":
		s.t.Errorf("%s: %d %.200s", what, status, answer)
	case len(answer) > longestAnswer, refusal && len(answer) > 96<<10:
		s.t.Errorf("%s: the answer %d has %d bytes", what, status, len(answer))
	}
}

func TestARefusalNamesTheFirstFields(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	b, _ := s.login("vic", s.Passwords["vic"])
	for body, want := range map[string]string{
		"{" + numbered(`"k%d":0,`, 1000) + "}":                `^\{"status":422,.*"found":"validation failed(; unexpected property \(body.k\d+\)){10}; and at least 90 more"`,
		"{" + numbered(`"k%d":0,`, 99) + "}":                  `; and 89 more"`,
		"{" + numbered(`"k%d":0,`, limits.JSONValues+1) + "}": `"status":422,.*it has more than 8192 values`,
		strings.Repeat(" ", limits.RequestBytes+1):            `"status":413,.*too large: at most 256 KiB`,
	} {
		_, answer, _ := s.ask(b, http.MethodPost, "/v1/tokens", body)
		require.Regexp(t, want, answer)
	}
}

// Clients that stall with long bodies take a bounded share, and lose it to a request that waits.
func TestStalledBodiesLockNobodyOut(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("web"), t}
		c, token, before := s.As("ann"), s.token("ann", v1.NewToken{}).Token, s.Control.Heap.Used()
		const clients, connection = 40, 64 << 10
		for range clients {
			conn, _ := s.dialTLS()
			_, err := fmt.Fprintf(conn, "PUT /v1/settings HTTP/1.1\r\nHost: node\r\nAuthorization: Bearer %s\r\nContent-Length: %d\r\n\r\n%17000s", token, limits.RequestBytes, "")
			require.NoError(t, err)
		}
		synctest.Wait()
		require.InDelta(t, 8*mib, s.Control.Heap.Used()-before-clients*connection, 2*connection)

		began := time.Now()
		require.NoError(t, c.Do(t.Context(), http.MethodPost, "/v1/vms/other/start", "*", nil, nil))
		require.Less(t, time.Since(began), quota.SlowClient)
		now, err := c.Settings().Get(t.Context())
		require.NoError(t, err)
		_, err = c.Settings().Check(t.Context(), now.Version, now.Text+"#"+strings.Repeat("a", 100<<10))
		require.NoError(t, err)
		require.GreaterOrEqual(t, time.Since(began), quota.SlowClient)
	})
}

func TestARequestThatDoesNotFitIsToldWhenToReturn(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	b, _ := s.login("ann", s.Passwords["ann"])
	heap := s.Node.Memory.Usage().Heap
	s.Control.Heap.Force(heap.Limit - heap.Used)
	status, answer, header := s.ask(b, http.MethodPost, "/v1/settings/check", `{"text": "vms: [`+strings.Repeat("a,", 30_000)+`]"}`, "If-Match", "*")
	require.Equal(t, http.StatusServiceUnavailable, status)
	require.Contains(t, answer, "not enough memory")
	require.Equal(t, "5", header.Get("Retry-After"))
	for _, path := range []string{"/v1/node", "/v1/vms", "/v1/log", "/v1/audit", "/v1/node/report", "/v1/settings", "/metrics"} {
		require.Equal(t, http.StatusOK, s.statusOf(b, http.MethodGet, path, ""), path)
	}
}

func TestAnUploadLeavesRoomInThePool(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	p, _, err := s.Node.Pools.Volume("main/big")
	require.NoError(t, err)
	all, before := p.Space()
	err = s.As("ann").Upload(t.Context(), "main/big", bytes.NewReader(bytes.Repeat([]byte{1}, int(all))), int64(all), nil)
	require.Contains(t, refused(t, http.StatusInsufficientStorage, err).Found, "reserved for the writes of running VMs")
	eventually(t, "the space is back", func() bool {
		_, free := p.Space()
		return free == before
	})
}

// Clients that do not read long answers or events take a bounded share too.
func TestStalledReadersLockNobodyOut(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("web"), t}
		text := "{name: other, memory: 8M, kernel: talk, cloud-init: {meta-data: " + strings.Repeat("a", 900<<10) + "}}"
		require.NoError(t, s.Node.Editor.Define("other", []byte(text), store.Any))
		c, token, before := s.As("ann"), s.token("oli", v1.NewToken{}).Token, s.Control.Heap.Used()
		const clients, each = 4, 192 << 10 // a connection and a stream
		var stalled []<-chan struct{}
		for range clients {
			conn, raw := s.dialTLS()
			_, err := fmt.Fprintf(conn, "GET /v1/events HTTP/1.1\r\nHost: node\r\nAuthorization: Bearer %s\r\n\r\n", token)
			require.NoError(t, err)
			stalled = append(stalled, raw.PeerClosed())
		}
		time.Sleep(time.Second)
		require.InDelta(t, 7*mib, s.Control.Heap.Used()-before-clients*each, mib, "two copies of the event")
		require.NoError(t, c.Do(t.Context(), http.MethodGet, "/v1/vms", "", nil, nil))
		time.Sleep(quota.SlowClient + time.Second)
		closed := 0
		for _, gone := range stalled {
			select {
			case <-gone:
				closed++
			default:
			}
		}
		require.Contains(t, []int{1, 2}, closed, "those that have held the shares")
	})
}
