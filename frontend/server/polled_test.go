package server_test

import (
	"bufio"
	"compress/gzip"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
)

func TestPolledAnswersAreCompressedOnlyForSessions(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		s := &site{r.Nodes[0], t}
		b, _ := s.login("vic", s.Passwords["vic"])
		for path, self := range map[string]string{"/v1/cluster": "a", "/v1/nodes/b/cluster": "b"} {
			_, packed, h := s.ask(b, http.MethodGet, path, "", "Accept-Encoding", "br, gzip")
			require.Equal(t, "gzip", h.Get("Content-Encoding"), path)
			text, err := gzip.NewReader(strings.NewReader(packed))
			require.NoError(t, err)
			var c v1.Cluster
			require.NoError(t, json.NewDecoder(text).Decode(&c))
			require.Equal(t, self, c.Self)
		}
		require.Contains(t, s.read(b, "/v1/cluster", "Accept-Encoding", "gzip;q=0"), `"self":"a"`)
		require.Contains(t, s.read(b, "/v1/vms", "Accept-Encoding", "gzip"), `"demo"`, "definitions may have secrets")
		token := "Bearer " + s.token("vic", v1.NewToken{Role: v1.RoleView, Days: 1}).Token
		require.Contains(t, s.read(s.browser(), "/v1/cluster", "Accept-Encoding", "gzip", "Authorization", token), `"self":"a"`)
	})
}

func TestAnUnchangedListIsNotSentAgain(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		s := &site{r.Nodes[0], t}
		b, _ := s.login("vic", s.Passwords["vic"])
		const path = "/v1/nodes/b/volumes"
		_, _, h := s.ask(b, http.MethodGet, path, "")
		require.Equal(t, http.StatusNotModified, s.statusOf(b, http.MethodGet, path, "", "If-None-Match", h.Get("ETag")))
		require.NoError(t, r.b.Volumes().Create(t.Context(), "main/new", mib))
		require.Contains(t, s.read(b, path, "If-None-Match", h.Get("ETag")), "main/new")
	})
}

// firstLoads returns the first load event of a stream.
func (s *site) firstLoads(b *http.Client, query string) (l v1.Loads) {
	s.t.Helper()
	a, err := b.Get("https://" + s.Address + "/v1/events?" + query)
	require.NoError(s.t, err)
	defer a.Body.Close()
	lines := bufio.NewScanner(a.Body)
	for lines.Text() != "event: load" {
		require.True(s.t, lines.Scan())
	}
	require.True(s.t, lines.Scan())
	require.NoError(s.t, lines.Err())
	require.NoError(s.t, json.Unmarshal([]byte(strings.TrimPrefix(lines.Text(), "data: ")), &l))
	return l
}

func TestAStreamLeavesTooManyLoadsOut(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		s := &site{r.Nodes[0], t}
		_, err := r.a.VMs().Create(t.Context(), v1.Definition{Name: "lab", Memory: 8 * mib, Kernel: "talk", Tags: []string{"lab"}})
		require.NoError(t, err)
		require.NoError(t, s.FindVM("lab").Start())
		require.NoError(t, s.FindVM("other").Start())
		succeeds(t)(r.a.Access().ChangeUser(t.Context(), "oli", v1.UserChange{Tags: "lab"}))
		time.Sleep(5 * time.Second)

		b, _ := s.login("vic", s.Passwords["vic"])
		require.Len(t, s.firstLoads(b, "").VMs, 2)
		require.Len(t, s.firstLoads(b, "most-loads=2").VMs, 2)
		brief := s.firstLoads(b, "most-loads=1")
		require.Empty(t, brief.VMs)
		require.True(t, brief.Partial)
		require.NotZero(t, brief.Node.Memory)

		require.Len(t, fetch[v1.Loads](t, r.a, "/v1/loads").VMs, 2)
		some := fetch[v1.Loads](t, r.a, "/v1/loads?vms=demo,lab,none")
		require.Len(t, some.VMs, 1)
		require.NotZero(t, some.VMs["lab"].Memory)

		limited, _ := s.login("oli", s.Passwords["oli"])
		require.Equal(t, http.StatusForbidden, s.statusOf(limited, http.MethodGet, "/v1/loads", ""))
		require.Contains(t, s.firstLoads(limited, "most-loads=0").VMs, "lab")
	})
}
