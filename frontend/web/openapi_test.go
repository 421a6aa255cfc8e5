package web_test

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/frontend/web"
)

// description is a node's OpenAPI file.
func description(t *testing.T) (text json.RawMessage) {
	require.NoError(t, servertest.New(t).As("ann").Do(t.Context(), http.MethodGet, "/v1/openapi.json", "", nil, &text))
	return text
}

// TestWriteDescription stores the file from which the page's types are generated.
func TestWriteDescription(t *testing.T) {
	to := os.Getenv("RINGO_OPENAPI")
	if to == "" {
		t.Skip("make lint runs this")
	}
	require.NoError(t, os.WriteFile(to, description(t), 0o644))
}

// notOnThePage are the operations that the page does not call, by their IDs, with the reason.
var notOnThePage = map[string]string{
	"send-keys":                "the page sends keys on the screen's connection",
	"shutdown-vm":              "the page waits, by shut-down-vm",
	"receive-vm":               "only nodes call it",
	"check-cluster-settings":   "only nodes call it",
	"list-migrations":          "other nodes call it; the page has the moves of the whole cluster",
	"exchange-directory":       "only nodes and the key folder call it",
	"finish-oidc-login":        "the provider sends the browser there",
	"update-keys":              "only the key folder can sign keys",
	"invite-member":            "the joining node calls it; a witness is set up by ringoctl, which runs it",
	"connect-vsock":            "a byte stream for programs",
	"download-export-disk":     "download-backup has all disks",
	"get-saved-users":          "a backup of the settings is ringoctl's",
	"close-export":             "download-backup ends it",
	"list-export-bases":        "only a standby calls it",
	"list-export-extents":      "it is for NBD, which ringoctl serves",
	"read-export-disk":         "as list-export-extents",
	"open-volume":              "as list-export-extents",
	"list-volume-extents":      "as list-export-extents",
	"read-volume":              "as list-export-extents",
	"write-volume":             "as list-export-extents",
	"zero-volume":              "as list-export-extents",
	"flush-volume":             "as list-export-extents",
	"close-volume":             "as list-export-extents",
	"restore-vm":               "restore-backup does the same, and makes the volumes",
	"list-vms":                 "the event stream has them",
	"list-luns":                "get-pool has them",
	"list-vm-changes":          "only nodes call it",
	"list-uploads":             "the page resumes only the uploads that it has begun",
	"create-vm":                "provision-vm and create-vm-text do the same",
	"change-vm":                "patch-vm does the same, and keeps the rest of the text",
	"change-vm-text":           "patch-vm does the same, and names the user's lines",
	"list-migration-addresses": "only nodes call it",
	"get-check-facts":          "only nodes call it",
	"run-check-pings":          "only nodes call it",
	"run-check-beacons":        "only nodes call it",
}

// notInTheClient are those that package client, and so ringoctl, does not call.
var notInTheClient = map[string]string{
	"list-migrations":          "other nodes call it; the cluster's status has the moves of all",
	"make-recovery-key":        "ringoctl makes it itself",
	"change-password":          "it is for browsers",
	"propose-totp":             "as change-password",
	"set-totp":                 "as change-password",
	"list-login-methods":       "as change-password",
	"begin-oidc-login":         "as change-password",
	"finish-oidc-login":        "as change-password",
	"get-session-token":        "the page shows it, for ringoctl login",
	"check-cluster-settings":   "only nodes call it",
	"get-health":               "get-node has it; this is for the role monitor",
	"get-metrics":              "it is for Prometheus",
	"get-loads":                "it is for the page; ringoctl top follows the events",
	"get-obstacles":            "move-vm with check does the same",
	"list-luns":                "get-pool has them",
	"list-vm-changes":          "only nodes call it",
	"list-uploads":             "ringoctl asks for it by client.Get, without a method",
	"adopt-node":               "ringoctl gives the machine its keys itself",
	"plan-appliance":           "ringoctl reads the descriptor itself",
	"download-backup":          "ringoctl writes and reads a backup folder itself",
	"prepare-ova":              "ringoctl writes a compressed OVA itself",
	"download-ova":             "as prepare-ova",
	"restore-backup":           "as download-backup",
	"send-backup-files":        "as download-backup",
	"change-vm":                "patch-vm and change-vm-text do the same",
	"receive-vm":               "only nodes call it",
	"list-migration-addresses": "only nodes call it",
	"get-check-facts":          "only nodes call it",
	"run-check-pings":          "only nodes call it",
	"run-check-beacons":        "only nodes call it",
}

// operations maps "METHOD /path" to the operation's ID.
func operations(t *testing.T) map[string]string {
	var file struct {
		Paths map[string]map[string]struct{ OperationID string }
	}
	require.NoError(t, json.Unmarshal(description(t), &file))
	all := map[string]string{}
	for path, methods := range file.Paths {
		for method, op := range methods {
			all[strings.ToUpper(method)+" "+path] = op.OperationID
		}
	}
	return all
}

// TestEveryOperationIsUsed: the page and ringoctl call each operation of the API, or a list says why not.
func TestEveryOperationIsUsed(t *testing.T) {
	t.Parallel()
	all := operations(t)
	page := map[string]bool{}
	for name, text := range web.Sources(t, "src", ".ts", ".tsx") {
		text = regexp.MustCompile(`(?m)^\s*//.*`).ReplaceAllString(text, "")
		for _, m := range regexp.MustCompile(`"((?:GET|POST|PUT|PATCH|DELETE) /[^"]*)"`).FindAllStringSubmatch(text, -1) {
			require.Contains(t, all, m[1], name)
			page[all[m[1]]] = true
		}
	}
	for _, c := range []struct {
		list       string
		called     map[string]bool
		exceptions map[string]string
	}{{"notOnThePage", page, notOnThePage}, {"notInTheClient", calledByClient(t, all), notInTheClient}} {
		missing := slices.DeleteFunc(slices.Collect(maps.Values(all)), func(id string) bool { return c.called[id] })
		assert.ElementsMatch(t, missing, slices.Collect(maps.Keys(c.exceptions)), "list A has the operations that are not called, list B is %s", c.list)
	}
}

// calledByClient calls each method of package client with made-up arguments, and notes what a server
// that refuses everything is asked.
func calledByClient(t *testing.T, all map[string]string) map[string]bool {
	var asked sync.Map
	mux := http.NewServeMux()
	for pattern, id := range all {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, _ *http.Request) {
			asked.Store(id, true)
			if id == "create-upload" { // so that its parts follow
				_ = json.NewEncoder(w).Encode(v1.Upload{ID: "u", Size: 1})
				return
			}
			w.WriteHeader(http.StatusForbidden)
			_ = json.NewEncoder(w).Encode(v1.Error{Status: http.StatusForbidden, Found: "refused"})
		})
	}
	s := httptest.NewTLSServer(mux)
	defer s.Close()
	c := client.New(client.Config{Address: s.Listener.Addr().String(), Node: "example.com", Authority: s.Certificate(), Token: "t", Retry: time.Millisecond})
	defer c.Close()
	callAll(t, reflect.ValueOf(c))
	for _, action := range []string{v1.ActionStart, v1.ActionShutdown, v1.ActionStop, v1.ActionPause, v1.ActionResume, v1.ActionReset, v1.ActionNMI} {
		_, _ = c.VMs().Act(t.Context(), "a", client.Any, action)
	}
	callAll(t, reflect.ValueOf(c.Files(v1.FileSource{VM: "a"})))
	callAll(t, reflect.ValueOf(c.Files(v1.FileSource{Target: "a"})))
	_, _ = c.Node().CheckLive(t.Context())
	_, _ = c.Node().RestartLive(t.Context(), client.Any)
	called := map[string]bool{}
	for id := range asked.Range {
		called[id.(string)] = true
	}
	return called
}

// callAll calls the methods that take a context. It does the same for each group that another method returns.
func callAll(t *testing.T, v reflect.Value) {
	examples := []any{t.Context(), "a/b", int64(1), strings.NewReader("x"), io.Discard}
	for i := range v.NumMethod() {
		method := v.Method(i)
		switch kind := method.Type(); {
		case kind.NumIn() == 0 && kind.NumOut() == 1:
			callAll(t, method.Call(nil)[0])
		case kind.NumIn() > 0 && kind.In(0) == reflect.TypeFor[context.Context]() && !kind.IsVariadic():
			args := make([]reflect.Value, kind.NumIn())
			for n := range args {
				args[n] = reflect.Zero(kind.In(n))
				if at := slices.IndexFunc(examples, func(e any) bool { return reflect.TypeOf(e).AssignableTo(kind.In(n)) }); at >= 0 {
					args[n] = reflect.ValueOf(examples[at])
				}
			}
			if v.Type().Method(i).Name != "DownloadFile" { // is Download into a real file
				method.Call(args)
			}
		}
	}
}
