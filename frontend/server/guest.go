package server

import (
	"context"
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	v1 "ringo/api/v1"
	"ringo/control"
	"ringo/internal/limits"
	"ringo/internal/shell"
)

// guestProcessOperation is the ID of the operation that returns the state and
// output of a program in a guest.
const guestProcessOperation = "get-guest-process"

// guestRoutes adds the operations that the guest agent carries out inside a
// guest.
func guestRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/vms/{name}/guest/password", "set-guest-password", "Set the password of a user in a guest"),
		func(ctx context.Context, in *namedBody[v1.GuestPassword]) (*nothing, error) {
			noteGuest(ctx, in.Name, "user", in.Body.User)
			return nil, c.Guests.SetPassword(ctx, in.Name, in.Body)
		})
	add(r, v1.RoleAdminister, created(operation(http.MethodPost, "/v1/vms/{name}/guest/processes", "run-guest-command", "Start a program in a guest")),
		func(ctx context.Context, in *namedBody[v1.GuestCommand]) (*body[v1.GuestProcess], error) {
			var words []string
			for _, word := range in.Body.Command {
				words = append(words, shell.Quote(word))
			}
			noteGuest(ctx, in.Name, "command", strings.Join(words, " "))
			return bodyOf(c.Guests.Start(ctx, in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/vms/{name}/guest/processes/{pid}", guestProcessOperation, "Get the state of such a program, and at its end its output"),
		func(ctx context.Context, in *struct {
			Named
			PID int64 `path:"pid"`
		}) (*body[v1.GuestProcess], error) {
			return bodyOf(c.Guests.Process(ctx, in.Name, in.PID))
		})
	add(r, v1.RoleOperate, accepted(operation(http.MethodPost, "/v1/vms/{name}/guest/trim", "trim-guest", "Have a guest discard the free blocks of its file systems, in a task")),
		func(ctx context.Context, in *Named) (*body[v1.Task], error) {
			return taskBody(c.Guests.StartTrim(userOf(ctx), in.Name))
		})
	guestFileRoutes(r, c)
}

func guestFileRoutes(r *routes, c *control.Control) {
	content := map[string]*huma.MediaType{"application/octet-stream": {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}}
	text := &huma.Schema{Type: huma.TypeString}
	parameters := []*huma.Param{
		{Name: "name", In: "path", Required: true, Schema: text},
		{Name: "path", In: "query", Required: true, Schema: text, Description: "the file's absolute path in the guest"},
	}
	file := func(q *http.Request) (vm, path string) {
		vm, path = q.PathValue("name"), q.URL.Query().Get("path")
		noteGuest(q.Context(), vm, "path", path)
		return vm, path
	}

	get := operation(http.MethodGet, "/v1/vms/{name}/guest/file", "download-guest-file", "Read a file of a guest")
	get.Parameters, get.Responses = parameters, map[string]*huma.Response{"200": {Description: "the file; the connection breaks if it is incomplete", Content: content}}
	r.stream(v1.RoleAdminister, get, func(w http.ResponseWriter, q *http.Request) {
		vm, path := file(q)
		out := &attachment{w: newStallWriter(w)}
		if err := c.Guests.ReadFile(q.Context(), vm, path, out); err != nil && out.begun {
			panic(http.ErrAbortHandler)
		} else if err != nil {
			fail(w, q, err)
		}
	})

	put := operation(http.MethodPut, "/v1/vms/{name}/guest/file", "write-guest-file", "Create or replace a file of a guest")
	put.Parameters, put.RequestBody = parameters, &huma.RequestBody{Required: true, Content: content}
	put.Responses = map[string]*huma.Response{"204": {Description: "the file is written and closed"}}
	r.stream(v1.RoleAdminister, put, func(w http.ResponseWriter, q *http.Request) {
		vm, path := file(q)
		in := newStallReader(w, q)
		defer in.Close()
		err := c.Guests.WriteFile(q.Context(), vm, path, in, q.ContentLength)
		newStallWriter(w).renew()
		if err != nil {
			fail(w, q, err)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	})
}

// noteGuest records in the audit log which user, file or program of a guest a
// request concerns.
func noteGuest(ctx context.Context, vm, key, value string) {
	noteAudit(ctx, vm, key+"="+limits.Cut(value, limits.ProblemText))
}

// attachment is a response that a browser saves and never displays. Its headers
// are sent with the first Write.
type attachment struct {
	w     http.ResponseWriter
	begun bool
}

func (a *attachment) Write(p []byte) (int, error) {
	if !a.begun {
		a.begun = true
		a.w.Header().Set("Content-Type", "application/octet-stream")
		a.w.Header().Set("Content-Disposition", "attachment")
	}
	return a.w.Write(p)
}
