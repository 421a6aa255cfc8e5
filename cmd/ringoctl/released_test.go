package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/frontend/server/servertest"
)

// schema is the part of one in an OpenAPI file that says which fields there are.
type schema struct {
	Ref        string `json:"$ref"`
	Properties map[string]*schema
	Items      *schema
}

type content struct {
	Content map[string]struct{ Schema *schema }
}

// releasedAPI is the OpenAPI file of release 0.1.
type releasedAPI struct {
	Paths map[string]map[string]struct {
		Parameters  []struct{ Name string }
		RequestBody content
		Responses   map[string]content
	}
	Components struct{ Schemas map[string]*schema }
}

// strip removes the fields of a JSON value that the release does not have, and names them.
func (a *releasedAPI) strip(value any, s *schema) (unknown []string) {
	if s == nil {
		return nil
	}
	if s.Ref != "" {
		s = a.Components.Schemas[strings.TrimPrefix(s.Ref, "#/components/schemas/")]
	}
	list, _ := value.([]any)
	for _, v := range list {
		unknown = append(unknown, a.strip(v, s.Items)...)
	}
	object, _ := value.(map[string]any)
	for key, v := range object {
		unknown = append(unknown, a.strip(v, s.Properties[key])...)
		if s.Properties != nil && s.Properties[key] == nil {
			unknown = append(unknown, key)
			delete(object, key)
		}
	}
	return unknown
}

// serveAsReleased puts a proxy before a node. It refuses the routes, parameters and fields that the
// release lacks, in the release's words, and leaves such fields out of the answers.
func serveAsReleased(t *testing.T, s *servertest.Site) (address string) {
	var api releasedAPI
	require.NoError(t, json.Unmarshal(read(t, "../../frontend/server/testdata/openapi-d24fb62.json"), &api))
	answer := func(w http.ResponseWriter, status int, body any) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(body)
	}
	refuse := func(w http.ResponseWriter, status int, found string) {
		answer(w, status, v1.Error{Status: status, Found: found})
	}
	mux, node := http.NewServeMux(), s.As("ann")
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		refuse(w, http.StatusNotFound, "there is nothing at this path, or not with this method")
	})
	for path, methods := range api.Paths {
		for method, op := range methods {
			mux.HandleFunc(strings.ToUpper(method)+" "+path, func(w http.ResponseWriter, r *http.Request) {
				for key := range r.URL.Query() {
					if !slices.ContainsFunc(op.Parameters, func(p struct{ Name string }) bool { return p.Name == key }) {
						refuse(w, http.StatusUnprocessableEntity, "validation failed; unknown query parameter (query."+key+")")
						return
					}
				}
				var in, out any
				_ = json.NewDecoder(r.Body).Decode(&in) // there may be none
				if unknown := api.strip(in, op.RequestBody.Content["application/json"].Schema); unknown != nil {
					refuse(w, http.StatusUnprocessableEntity, "validation failed; unexpected property (body."+unknown[0]+")")
					return
				}
				err := node.Do(r.Context(), r.Method, r.URL.RequestURI(), strings.Trim(r.Header.Get("If-Match"), `"`), in, &out)
				if e, ok := errors.AsType[*v1.Error](err); ok {
					answer(w, e.Status, e)
					return
				} else if err != nil && !errors.Is(err, io.EOF) {
					t.Error(err)
				}
				for status, response := range op.Responses {
					if status[0] == '2' {
						api.strip(out, response.Content["application/json"].Schema)
					}
				}
				answer(w, http.StatusOK, out)
			})
		}
	}
	own, err := s.Keys.Node(s.Name)
	require.NoError(t, err)
	leaf, err := keys.Sign(own.Pair, &x509.Certificate{
		DNSNames: []string{s.Name}, NotBefore: own.Pair.Certificate.NotBefore, NotAfter: time.Now().Add(time.Hour), ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	})
	require.NoError(t, err)
	proxy := httptest.NewUnstartedServer(mux)
	proxy.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{leaf.Certificate.Raw, own.Pair.Certificate.Raw}, PrivateKey: leaf.Key}}}
	proxy.StartTLS()
	t.Cleanup(proxy.Close)
	return proxy.Listener.Addr().String()
}

// TestDailyCommandsWithAReleasedNode: each works, or says that the node must be updated.
func TestDailyCommandsWithAReleasedNode(t *testing.T) {
	for _, clustered := range []bool{false, true} {
		s := servertest.Install(t).AddMember("a")
		useKeyFolder(t, s.Keys)
		t.Setenv("RINGO_NODE", "a="+serveAsReleased(t, s))
		if clustered {
			ok(t, "cluster", "create", "office")
		}

		ok(t, "vm", "create", "-f", write(t, "name: web\nmemory: 8M\nkernel: talk\n"))
		ok(t, "vm", "start", "web")
		require.Regexp(t, `(?m)^web +running +1 +8M .* a$`, ok(t, "vm", "list"))
		ok(t, "vm", "show", "web")
		ok(t, "vm", "stop", "web")
		ok(t, "apply", "-f", write(t, ok(t, "export")))
		for _, list := range []string{"task", "volume", "pool", "net", "nic", "disk", "user"} {
			ok(t, list, "list")
		}
		ok(t, "node", "show")
		ok(t, "snapshot", "list", "web")
		ok(t, "net", "create", "lab")
		require.Contains(t, errorOf(t, exitOK, "net", "set", "lab", "--mtu", "1400"), "at its next start")
		require.Contains(t, errorOf(t, exitOK, "user", "add", "otto"), "goes by its bundle: it has an earlier version")
		require.Contains(t, ok(t, "token"), "ringo_")

		dir := t.TempDir()
		for _, args := range [][]string{
			{"vm", "create", "db", "--memory", "32M"}, {"vm", "set", "web", "memory=16M"}, {"vm", "rename", "web", "www"},
			{"vm", "delete", "web", "--with-disks"}, {"token", "create", "ci"}, {"token", "list"}, {"token", "revoke", "ci"},
			{"backup", "create", dir}, {"backup", "create", dir, "web"}, {"audit"}, {"task", "list", "--all"}, {"cluster", "export"},
		} {
			errOut := errorOf(t, exitFailed, args...)
			require.Regexp(t, `runs an? (earlier )?version of Ringo.*; update it`, errOut, args)
		}
		require.Equal(t, "web: deleted\n", ok(t, "vm", "delete", "web"))
		_, err := s.As("ann").VMs().Get(t.Context(), "web")
		require.Equal(t, exitAbsent, cli.ExitCode(err))
	}
}
