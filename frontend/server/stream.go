package server

import (
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strconv"

	"github.com/coder/websocket"
	"github.com/danielgtaylor/huma/v2"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/internal/limits"
)

func (s *Server) streamRoutes(r *routes) {
	events := filtered(operation(http.MethodGet, "/v1/events", "watch-events", "Watch the node's events, as server-sent events"))
	events.Parameters = []*huma.Param{
		query("log", "how many of the last entries of the log come first", huma.TypeInteger),
		query("most-loads", "while more VMs than this are on, load events have none of them; /v1/loads has them. Default: no limit. A role that is limited to some VMs gets all of those", huma.TypeInteger),
	}
	var kinds []*huma.Schema
	for _, e := range []struct {
		name string
		data any
	}{
		{v1.EventVM, v1.VM{}}, {v1.EventGone, v1.Gone{}}, {v1.EventLog, v1.LogEntry{}},
		{v1.EventTask, v1.Task{}}, {v1.EventLoad, v1.Loads{}}, {v1.EventChanged, v1.Changed{}},
	} {
		kinds = append(kinds, &huma.Schema{Title: e.name, Type: huma.TypeObject, Properties: map[string]*huma.Schema{
			"event": {Type: huma.TypeString, Enum: []any{e.name}}, "data": r.schema(e.data),
		}, Required: []string{"event", "data"}})
	}
	events.Responses = map[string]*huma.Response{"200": {
		Description: "the current state, then each change",
		Content:     map[string]*huma.MediaType{"text/event-stream": {Schema: &huma.Schema{OneOf: kinds}}},
	}}
	r.stream(v1.RoleView, events, s.events)

	console := operation(http.MethodGet, "/v1/vms/{name}/console", "open-console", "Open a VM's serial console as a WebSocket")
	console.Parameters = []*huma.Param{
		path("name"), query("lines", "how many lines of earlier output come first", huma.TypeInteger),
		query("from", "position in the output to go on from", huma.TypeInteger),
		query("watch", "1: do not take the keyboard", huma.TypeString),
	}
	console.Responses = map[string]*huma.Response{"101": {
		Description: "binary messages carry what the guest prints and what is typed, text messages carry the console's state",
		Content:     r.json(v1.ConsoleMessage{}),
	}}
	second := operation(http.MethodGet, "/v1/vms/{name}/second-console", "open-second-console", "Open the console of a VM's second serial port as a WebSocket")
	second.Parameters, second.Responses = slices.Clone(console.Parameters), maps.Clone(console.Responses)
	r.stream(v1.RoleView, console, s.console)
	r.stream(v1.RoleView, second, s.secondConsole)

	connect := operation(http.MethodGet, "/v1/vms/{name}/vsock/{port}", "connect-vsock", "Connect to a program in a VM that listens on a port of AF_VSOCK, by a WebSocket")
	connect.Parameters = []*huma.Param{path("name"), path("port")}
	connect.Responses = map[string]*huma.Response{"101": {Description: "binary messages carry the bytes of either side; a text message from the client says that it sends no more, and the node closes the socket when the program has closed its side"}}
	r.stream(v1.RoleOperate, connect, s.connect)

	content := operation(http.MethodGet, volumePath+"/content", "download-volume", "Download a volume, or a range of it")
	content.Parameters = []*huma.Param{path("pool"), path("volume"), query("offset", "where a download as "+v1.SparseType+" begins; others take Range", huma.TypeInteger)}
	content.Responses = map[string]*huma.Response{
		"200": {Description: "the bytes of the disk; without its holes if Accept names " + v1.SparseType, Content: diskContent(), Headers: map[string]*huma.Param{
			v1.VolumeSizeHeader: {Description: "bytes of the volume, with " + v1.SparseType, Schema: &huma.Schema{Type: huma.TypeInteger}},
		}},
		"206": {Description: "the range", Content: binary()},
	}
	r.stream(v1.RoleAdminister, content, s.download)

	metrics := operation(http.MethodGet, "/metrics", "get-metrics", "Show metrics in Prometheus's text format")
	metrics.Responses = map[string]*huma.Response{"200": {Description: "one line for each sample", Content: map[string]*huma.MediaType{"text/plain": {Schema: &huma.Schema{Type: huma.TypeString}}}}}
	r.stream(v1.RoleMonitor, metrics, s.metrics)
}

func query(name, about, kind string) *huma.Param {
	return &huma.Param{Name: name, In: "query", Description: about, Schema: &huma.Schema{Type: kind}}
}

func path(name string) *huma.Param {
	return &huma.Param{Name: name, In: "path", Required: true, Schema: &huma.Schema{Type: huma.TypeString}}
}

func binary() map[string]*huma.MediaType {
	return map[string]*huma.MediaType{"application/octet-stream": {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}}
}

// schema returns the schema of v's type for the description. No request is validated against it.
func (r *routes) schema(v any) *huma.Schema {
	if !r.describing {
		return &huma.Schema{}
	}
	return r.api.OpenAPI().Components.Schemas.Schema(reflect.TypeOf(v), true, "")
}

func (r *routes) json(v any) map[string]*huma.MediaType {
	return map[string]*huma.MediaType{"application/json": {Schema: r.schema(v)}}
}

// accept upgrades a request to a WebSocket; net/http clears the deadlines when it hands
// over the connection. It refuses the pages of other sites.
func accept(w http.ResponseWriter, r *http.Request) (*websocket.Conn, error) {
	socket, err := websocket.Accept(w, r, nil)
	if err == nil {
		socket.SetReadLimit(limits.SocketMessageBytes)
	}
	return socket, err
}

// number parses a numeric query parameter, with other as its default.
func number(r *http.Request, name string, other uint64) (uint64, error) {
	text := r.URL.Query().Get(name)
	if text == "" {
		return other, nil
	}
	n, err := strconv.ParseUint(text, 10, 62)
	if err != nil {
		return 0, errcode.BadRequest.New(fmt.Sprintf("found %s=%s, expected a number", name, limits.Quote(text)), "")
	}
	return n, nil
}

// fail answers with an error of a handler.
func fail(w http.ResponseWriter, r *http.Request, err error) {
	e := fault.Describe(asked(r), err)
	reply(w, e.Status, e)
}
