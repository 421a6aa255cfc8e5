package replica_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/internal/wait"
	"ringo/storage/sparse"
)

func tlsFor(k *keys.Node) *tls.Config {
	return &tls.Config{RootCAs: k.Trust().Pool(), ServerName: k.Name}
}

func (s *side) byToken(n v1.NewToken) (*client.Client, string) {
	token, err := s.c.Node().NewToken(s.t.Context(), n)
	require.NoError(s.t, err)
	return s.nodes[0].As("ann", func(c *client.Config) { c.User, c.Token = nil, token.Token }), token.Token
}

func TestRoleExportDoesNothingElse(t *testing.T) {
	eachSize(t, func(t *testing.T, s, _ *side) {
		ctx := t.Context()
		c, token := s.byToken(v1.NewToken{Role: v1.RoleExport})
		var api struct {
			Paths map[string]map[string]struct{ OperationID string }
		}
		_, text := s.ask(token, http.MethodGet, "/v1/openapi.json")
		require.NoError(t, json.Unmarshal([]byte(text), &api))
		var allowed []string
		for path, methods := range api.Paths {
			for method, op := range methods {
				status, _ := s.ask(token, strings.ToUpper(method), regexp.MustCompile(`\{[^}]*\}`).ReplaceAllString(path, "db"))
				if status != http.StatusForbidden && status != http.StatusUnauthorized && !strings.HasPrefix(path, "/v1/login/") && path != "/v1/login" {
					allowed = append(allowed, op.OperationID)
				}
			}
		}
		require.ElementsMatch(t, []string{"open-export", "close-export", "download-export-disk", "list-export-bases", "list-export-extents", "read-export-disk"}, allowed)

		folder, err := s.c.Exports().Open(ctx, "db", v1.NewExport{Owner: "abcd"})
		require.NoError(t, err)
		require.NoError(t, s.c.Exports().Close(ctx, "db", folder.ID))
		other, err := c.Exports().Open(ctx, "db", v1.NewExport{Key: "other"})
		require.NoError(t, err)
		require.NoError(t, c.Exports().Close(ctx, "db", other.ID))
		for _, n := range []v1.NewExport{{Owner: "abcd"}, {Base: folder.Snapshot}, {Key: "mine", Resume: other.Snapshot}, {Key: "mine", Base: folder.Snapshot}} {
			_, err := c.Exports().Open(ctx, "db", n)
			require.ErrorContains(t, err, "only the snapshots of the key")
		}
		_, err = c.Exports().Bases(ctx, "db", v1.ExportBases{Key: "mine", Prune: true})
		require.NoError(t, err)
		require.Len(t, s.snapshots(), 2)
		for i := 0; err == nil && i < 20 && len(s.nodes) == 1; i++ {
			var x v1.Export
			if x, err = c.Exports().Open(ctx, "db", v1.NewExport{Key: strings.Repeat("k", i+1)}); err == nil {
				err = c.Exports().Close(ctx, "db", x.ID)
			}
			require.LessOrEqual(t, len(s.snapshots()), 9)
		}

		// The tags of a token hold on the node to which a request is forwarded.
		if len(s.nodes) > 1 && s.nodeOf("db") == s.nodes[0] {
			s.must(s.finish(s.c.VMs().Migrate(ctx, "db", client.Any, v1.Move{To: "b"})))
		}
		limited, _ := s.byToken(v1.NewToken{Role: v1.RoleExport, Tags: v1.NamesOf("shop", "mail"), Name: "standby"})
		_, err = limited.Exports().Bases(ctx, "db", v1.ExportBases{Key: "mine"})
		require.ErrorContains(t, err, "limited to the VMs with the tag")
		s.patch(func(text string) string { return text + "tags: [mail]\n" })
		_, err = limited.Exports().Bases(ctx, "db", v1.ExportBases{Key: "mine"})
		require.NoError(t, err)
		tokens, err := s.c.Access().Tokens(ctx)
		require.NoError(t, err)
		require.Equal(t, v1.NamesOf("shop", "mail"), tokens[slices.IndexFunc(tokens, func(x v1.ListedToken) bool { return x.Name == "standby" })].Tags)
		_, err = s.nodes[0].As("oli").Node().NewToken(ctx, v1.NewToken{Role: v1.RoleExport})
		require.ErrorContains(t, err, "has the role operate")
	})
}

// mock puts a server in the place of the source's node.
func (s *side) mock(handler http.HandlerFunc) {
	k, err := s.Keys.Node("a")
	require.NoError(s.t, err)
	const address = "127.0.0.99:443"
	server := &http.Server{Handler: handler}
	own := tls.Certificate{Certificate: [][]byte{k.Pair.Certificate.Raw}, PrivateKey: k.Pair.Key}
	go server.Serve(tls.NewListener(s.Network.Listen(address), &tls.Config{Certificates: []tls.Certificate{own}}))
	s.t.Cleanup(func() { server.Close() })
	s.nodes = []*servertest.Site{{Name: "a", Address: address}}
}

func TestSourceIsUntrusted(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		ctx := t.Context()
		require.NoError(t, standby.c.Volumes().Create(ctx, "main/private", page))
		export := v1.Export{ID: "x", Disks: []v1.ExportDisk{{Size: page, Sector: 512, Source: "volume main/x"}}}
		var misbehave http.HandlerFunc
		source.mock(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body) // so that the server notices when the client leaves
			switch {
			case misbehave != nil:
				misbehave(w, r)
			case strings.HasSuffix(r.URL.Path, "/content"):
				_ = sparse.WriteDelta(w, strings.NewReader(strings.Repeat("x", page)), 0, page, sparse.All(page))
			default:
				_ = json.NewEncoder(w).Encode(export)
			}
		})
		standby.set()
		const head = "name: x\nmemory: 8M\n"
		for text, obstacle := range map[string]string{
			"kernel: talk\ndisks: [{volume: main/x}, {volume: main/private}]":                                         "disk 1 that the source has not sent",
			"kernel: talk\ndisks: [{volume: main/x}, {device: sda}]":                                                  "could not|cannot have|disk 1 that",
			"kernel: \"volume:main/private\"\ndisks: [{volume: main/x}]":                                              "kernel in a volume",
			"kernel: talk\ninitrd: \"volume:main/private\"\ndisks: [{volume: main/x}]":                                "kernel in a volume",
			"kernel: talk\ndisks: [{<<: {volume: main/private}}, {<<: {volume: main/private}}]":                       ".",
			"kernel: talk\ndisks: [{volume: main/x}]\n<<: {cdroms: [{volume: main/private}]}":                         ".",
			"kernel: talk\ndisks: [&a {volume: main/x}]\ncdroms: [*a]":                                                ".",
			"kernel: talk\ndisks: [{volume: main/private, format: qcow2}]\nautostart: true":                           "",
			"kernel: talk\ndisks: [{device: sda}]\ncdroms: [{volume: main/private}]":                                  "",
			"kernel: talk\ndisks: [{san: a/1}]\npci: [{device: gpu}]\nusb: [{port: 00:14.0/1}]\nmemory-group: shared": "",
			"kernel: talk\ndisks: [{volume: main/x}]\nnics: [{network: wan, promiscuous: true}]":                      "",
		} {
			export.Text = head + text
			standby.sync()
			_, err := standby.finish(standby.c.Replicas().Test(ctx, "db", v1.TestReplica{}))
			if obstacle != "" {
				require.Regexp(t, obstacle, standby.list()[0].Obstacle, text)
				require.Error(t, err, text)
				_, err = standby.promote(v1.PromoteReplica{Unplanned: true})
				require.Error(t, err, text)
				continue
			}
			require.NoError(t, err, text)
			v := standby.nodes[0].FindVM("db-test")
			d := v.Definition()
			require.Regexp(t, `^main/db-\w+-test-0$`, strings.Join(d.Volumes(), " "), text)
			require.False(t, d.Autostart || len(d.PCI)+len(d.USB) > 0 || d.MemoryGroup != "" || len(d.NICs) > 0 && (!d.NICs[0].Disconnected || d.NICs[0].Promiscuous), text)
			require.NoError(t, standby.c.Replicas().EndTest(ctx, "db"))
		}
		s := standby.settings()
		s.AllowFiles, export.Text = false, head+"kernel: talk\ndisks: [{volume: main/x}]"
		_, err := standby.c.Replicas().Set(ctx, "db", s)
		require.NoError(t, err)
		standby.sync()
		require.Contains(t, standby.list()[0].Obstacle, "--allow-files")

		export.Definition.UUID = "00000000-0000-4000-8000-000000000001"
		standby.sync()
		export.Definition.UUID = "00000000-0000-4000-8000-000000000002"
		_, err = standby.trySync()
		require.ErrorContains(t, err, "it is another VM")

		export.Definition.UUID = "00000000-0000-4000-8000-000000000001"
		for _, k := range []v1.ExportDisk{{Size: 1 << 63, Sector: 512}, {Size: page + 1, Sector: 512}, {Size: page}, {Number: -1, Size: page, Sector: 512}, {Size: page, Sector: 4096}} {
			good := export.Disks[0]
			k.Source = good.Source
			export.Disks[0] = k
			_, err = standby.trySync()
			require.Error(t, err, "%+v", k)
			export.Disks[0] = good
		}
		standby.sync()

		for want, f := range map[string]http.HandlerFunc{
			"no complete record": func(w http.ResponseWriter, r *http.Request) {
				if !strings.HasSuffix(r.URL.Path, "/content") {
					_ = json.NewEncoder(w).Encode(export)
					return
				}
				var all bytes.Buffer
				_ = sparse.WriteDelta(&all, strings.NewReader(strings.Repeat("x", page)), 0, page, sparse.All(page))
				for wait.Sleep(r.Context(), time.Minute) {
					_, _ = w.Write(all.Next(1))
					w.(http.Flusher).Flush()
				}
			},
			"deadline": func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
			"answers 307": func(w http.ResponseWriter, r *http.Request) {
				http.Redirect(w, r, "https://far-b/", http.StatusTemporaryRedirect)
			},
			"Bearer (hidden)": func(w http.ResponseWriter, r *http.Request) {
				w.WriteHeader(http.StatusConflict)
				_ = json.NewEncoder(w).Encode(v1.Error{Found: r.Header.Get("Authorization")})
			},
			"cannot be read": func(w http.ResponseWriter, r *http.Request) {
				for _, err := w.Write([]byte(`{"x": "`)); err == nil && wait.Sleep(r.Context(), time.Millisecond); {
					_, err = w.Write([]byte(strings.Repeat("x", 64<<10)))
				}
			},
		} {
			misbehave = f
			limited, cancel := context.WithTimeout(ctx, time.Hour)
			task, _ := standby.c.Replicas().Sync(limited, "db")
			require.ErrorContains(t, standby.c.Wait(limited, task.ID, nil), want)
			cancel()
		}
	})
}

func TestSourceMustBeOfItsCA(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		s := standby.settings()
		s.CA = source.settings().CA
		_, err := standby.c.Replicas().Set(t.Context(), "db", s)
		require.ErrorContains(t, err, "unknown authority")
		require.Empty(t, standby.volumes())
	})
}
