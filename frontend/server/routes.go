package server

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"sync"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	v1 "ringo/api/v1"
	"ringo/control"
	"ringo/control/user/users"
	"ringo/frontend/server/auth"
	"ringo/frontend/server/bind"
	"ringo/frontend/server/quota"
)

// routes are the operations of the API with their description, both made of the
// types of api/v1 and of the inputs in this package.
type routes struct {
	server *Server
	mux    *http.ServeMux
	api    huma.API
	// describing is set in the routes from which the description is made. The routes that serve requests need
	// only the schemas of inputs, and build those of an operation at its first request.
	describing bool
}

func init() {
	huma.DefaultArrayNullable = false // lists are never null here
	huma.NewErrorWithContext = func(c huma.Context, status int, msg string, errs ...error) huma.StatusError {
		asked := ""
		if who := auth.From(c.Context()); who != nil {
			asked = who.Request
		}
		return invalid(asked, status, msg, errs)
	}
	huma.NewError = func(status int, msg string, errs ...error) huma.StatusError { return invalid("", status, msg, errs) }
}

// newRoutes returns the routes that serve requests.
func (s *Server) newRoutes() *routes {
	r := &routes{server: s}
	r.addAll()
	return r
}

// describeAPI returns the OpenAPI description as JSON.
func (s *Server) describeAPI() []byte {
	r := &routes{server: s, describing: true}
	r.addAll()
	description := r.api.OpenAPI()
	listCodes(description.Components.Schemas.Map()["Error"].Properties["code"])
	text, _ := json.Marshal(description) // a test reads it
	return text
}

// newAPI returns an API without operations. huma passes the handler of each new operation to the adapter.
func newAPI(adapter huma.Adapter) huma.API {
	schemas := huma.NewMapRegistry("#/components/schemas/", huma.DefaultSchemaNamer)
	schemas.RegisterTypeAlias(reflect.TypeFor[v1.Names](), reflect.TypeFor[[]string]())
	return huma.NewAPI(huma.Config{
		OpenAPI: &huma.OpenAPI{
			OpenAPI: "3.1.0",
			Info:    &huma.Info{Title: "Ringo", Version: "1", Description: "The management API of a node."},
			Components: &huma.Components{
				Schemas: schemas,
				SecuritySchemes: map[string]*huma.SecurityScheme{
					auth.ByToken:       {Type: "http", Scheme: "bearer"},
					auth.BySession:     {Type: "apiKey", In: "cookie", Name: auth.CookieName},
					auth.ByCertificate: {Type: "mutualTLS"},
				},
			},
			Security: []map[string][]string{{auth.ByToken: {}}, {auth.BySession: {}}, {auth.ByCertificate: {}}},
		},
		Formats:       map[string]huma.Format{"application/json": huma.DefaultJSONFormat, "json": huma.DefaultJSONFormat},
		DefaultFormat: "application/json",
	}, adapter)
}

// addAll registers every operation of the API.
func (r *routes) addAll() {
	s := r.server
	r.mux = http.NewServeMux()
	r.api = newAPI(new(boundOperation))
	for _, add := range []func(*routes){s.accessRoutes, s.userRoutes, s.loginRoutes, s.nodeRoutes, s.pciRoutes, s.usbRoutes, s.updateRoutes, s.installRoutes, s.reportRoutes, s.migrationRoutes, s.streamRoutes, s.screenRoutes, s.inventoryRoute, s.captureRoutes, s.exportRoutes, s.backupRoutes, s.fileRoutes} {
		add(r)
	}
	for _, add := range []func(*routes, *control.Control){vmRoutes, cdromRoutes, defineRoutes, provisionRoutes, snapshotRoutes, replicaRoutes, storageRoutes, clusterPoolRoutes, volumeRoutes, uploadRoutes, networkRoutes, taskRoutes, clusterRoutes, sharedRoutes, savedUsersRoute,
		applianceRoutes, importRoutes, checkRoutes, shareRoutes, discoveryRoutes, ownerRoutes, alertRoutes, secretRoutes, backupTargetRoutes, backupJobRoutes, firewallRoutes,
	} {
		add(r, s.control)
	}
	r.mux.HandleFunc("/", noRoute)
}

// description answers GET /v1/openapi.json.
func (s *Server) description(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(s.apiText())
}

// operation is the OpenAPI description of a route.
func operation(method, path, id, summary string) huma.Operation {
	return huma.Operation{Method: method, Path: path, OperationID: id, Summary: summary}
}

// accepted marks an operation that starts a task.
func accepted(op huma.Operation) huma.Operation {
	op.DefaultStatus = http.StatusAccepted
	return op
}

// created marks an operation that creates an object.
func created(op huma.Operation) huma.Operation {
	op.DefaultStatus = http.StatusCreated
	return op
}

// roleKey is where an operation keeps the role that it needs.
const roleKey = "x-ringo-role"

// add makes an operation that answers with JSON: O is a body, or nothing.
func add[I, O any](r *routes, role string, op huma.Operation, f func(context.Context, *I) (*O, error)) {
	r.add(role, &op, f)
}

// add registers an operation. It uses reflection instead of generics, so that
// all operations share its code.
func (r *routes) add(role string, op *huma.Operation, handler any) {
	markRole(op, role)
	if r.describing {
		r.register(r.api, op, handler)
		return
	}
	// Each operation has an API of its own, because huma reads an API's schemas without a lock.
	bound := sync.OnceValue(func() *boundOperation {
		b := new(boundOperation)
		r.register(newAPI(b), op, handler)
		return b
	})
	r.mux.HandleFunc(op.Method+" "+op.Path, func(w http.ResponseWriter, q *http.Request) {
		b := bound()
		if r.allowed(w, q, b.op) {
			r.serveWhole(w, q, b.op, b.ServeHTTP)
		}
	})
}

// register builds the schemas of an operation, and adds it to an API.
func (r *routes) register(api huma.API, op *huma.Operation, handler any) {
	f := reflect.ValueOf(handler)
	input, output := f.Type().In(1).Elem(), f.Type().Out(0).Elem()
	op.Errors = []int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusConflict}
	op.MaxBodyBytes = -1 // admit has checked it
	empty := output.NumField() == 0
	if op.DefaultStatus == 0 {
		op.DefaultStatus = http.StatusOK
		if empty {
			op.DefaultStatus = http.StatusNoContent
		}
	}
	success := &huma.Response{Description: http.StatusText(op.DefaultStatus)}
	op.Responses = map[string]*huma.Response{strconv.Itoa(op.DefaultStatus): success}
	if !empty {
		success.Content = r.json(reflect.New(output.Field(0).Type).Elem().Interface())
	}
	bind.Register(api, *op, input, func(ctx context.Context, in reflect.Value) (any, error) {
		var out []reflect.Value
		err := users.CheckGuards(ctx) // the body may have come long after the head
		if err == nil {
			out = f.Call([]reflect.Value{reflect.ValueOf(ctx), in})
			err, _ = out[1].Interface().(error)
		}
		var answer any
		if err == nil && !empty {
			answer, err = visibleAnswer(ctx, out[0].Elem().Field(0).Interface())
		}
		if err != nil {
			e := errorFor(auth.From(ctx), r.locateVolume(ctx, op.Path, in.Interface(), err))
			r.server.hideInError(userOf(ctx), e)
			return nil, e
		}
		return answer, nil
	})
	if empty {
		success.Content = nil
	}
}

// mark gives an operation a property, which its description shows.
func mark(op *huma.Operation, key string, value any) {
	if op.Extensions == nil {
		op.Extensions = map[string]any{}
	}
	op.Extensions[key] = value
}

// stream makes an operation whose handler reads or writes by itself.
func (r *routes) stream(role string, op huma.Operation, f http.HandlerFunc) {
	markRole(&op, role)
	r.api.OpenAPI().AddOperation(&op)
	r.mux.HandleFunc(op.Method+" "+op.Path, func(w http.ResponseWriter, q *http.Request) {
		if !r.allowed(w, q, &op) {
			return
		}
		if slices.Contains(wholeAnswers, op.OperationID) {
			r.serveWhole(w, q, &op, f)
			return
		}
		share, err := r.server.acquire(q, quota.Stream, baseCost)
		if err != nil {
			failAdmission(w, q, err)
			return
		}
		defer share.Release()
		// An arriving VM does not depend on who has sent it, and a logout ends its own access.
		if op.OperationID != receiveOperation && op.OperationID != "logout" {
			defer r.server.endWithAccess(q, vmOf(&op, q))()
		}
		if !audited(&op) {
			f(w, q)
			return
		}
		recorder := r.server.recordStream(w, q, &op)
		defer recorder.end()
		f(recorder, withEntry(q, &recorder.entry))
	})
}

// boundOperation is a huma.Adapter for a single operation.
type boundOperation struct {
	op      *huma.Operation
	handler func(huma.Context) // validates the request, and calls the operation's function
}

func (b *boundOperation) Handle(op *huma.Operation, handler func(huma.Context)) {
	b.op, b.handler = op, handler
}

func (b *boundOperation) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	b.handler(humago.NewContext(b.op, q, w))
}

// serveWhole runs a handler within a share of memory. The response is buffered until it is complete.
func (r *routes) serveWhole(w http.ResponseWriter, q *http.Request, op *huma.Operation, f http.HandlerFunc) {
	s, who, vm := r.server, auth.From(q.Context()), vmOf(op, q)
	b := &buffer{header: w.Header(), status: http.StatusOK}
	request, share, err := s.admit(op, q)
	defer share.Release()
	inner := q.WithContext(users.WithGuard(context.WithValue(q.Context(), headerKey{}, b.header), func() error { return s.checkAccess(who, vm) }))
	inner.Body = io.NopCloser(bytes.NewReader(request))
	record := func(_ []byte, _ int, _ []byte) {}
	if audited(op) {
		inner, record = s.recordRequest(inner, op)
	}
	if err != nil {
		failAdmission(b, q, err)
	} else {
		f(b, inner)
	}
	record(request, b.status, b.body.Bytes())
	if q.Method != http.MethodGet {
		s.awaitReport(q, op)
		s.control.Overview.Invalidate()
	}
	s.shrink(b, q, op)
	awaitReader(q, share, b.body.Bytes())
	w.Header().Set("Content-Length", strconv.Itoa(b.body.Len()))
	w.WriteHeader(b.status)
	_, _ = w.Write(b.body.Bytes()) // fails only if the client has disconnected
}

// buffer is an answer that is not sent yet. It has no Unwrap, so that huma cannot replace
// the request's read deadline with its own.
type buffer struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (b *buffer) Header() http.Header         { return b.header }
func (b *buffer) WriteHeader(status int)      { b.status = status }
func (b *buffer) Write(p []byte) (int, error) { return b.body.Write(p) }
