package bind

import (
	"context"
	"encoding/json"
	"net/http"
	"reflect"

	"github.com/danielgtaylor/huma/v2"
)

// Handler serves an operation. input is a pointer to the registered type.
type Handler func(ctx context.Context, input reflect.Value) (body any, err error)

// binding describes how to turn a request into an operation's input.
type binding struct {
	input      reflect.Type
	schemas    huma.Registry
	parameters []parameter
	handler    Handler
}

// bindingKey is the key of the binding in an operation's metadata.
const bindingKey = "binding"

// Request is the input that huma sees. It is exported because huma ignores other embedded fields.
type Request struct {
	http  huma.Context
	input reflect.Value
}

type requestWithBody struct {
	Request
	Body json.RawMessage
}

type response struct{ Body any }

// Register adds an operation to api. op must already describe its responses.
func Register(api huma.API, op huma.Operation, input reflect.Type, h Handler) {
	b := &binding{input: input, schemas: api.OpenAPI().Components.Schemas, handler: h}
	for _, f := range reflect.VisibleFields(input) {
		if p, ok := newParameter(b.schemas, f); ok {
			b.parameters, op.Parameters = append(b.parameters, p), append(op.Parameters, p.Param)
		}
	}
	op.SkipValidateParams, op.Metadata = true, map[string]any{bindingKey: b}
	body, ok := input.FieldByName("Body")
	if !ok {
		if len(b.parameters) > 0 {
			op.Errors = append(op.Errors, http.StatusUnprocessableEntity)
		}
		huma.Register(api, op, b.serve)
		return
	}
	op.RequestBody = &huma.RequestBody{Content: map[string]*huma.MediaType{
		"application/json": {Schema: huma.SchemaFromField(b.schemas, body, op.OperationID+"Request")},
	}}
	if _, raw := input.FieldByName("RawBody"); raw { // released descriptions have it
		op.RequestBody.Content["application/octet-stream"] = &huma.MediaType{Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}
	}
	huma.Register(api, op, b.serveWithBody)
	op.RequestBody.Required = body.Type.Kind() != reflect.Pointer
}

// Resolve implements huma.Resolver: it allocates the input, and sets its
// parameters. huma calls it a second time for a struct that embeds Request, and
// that call does nothing.
func (r *Request) Resolve(c huma.Context) []error {
	if r.http != nil {
		return nil
	}
	b := c.Operation().Metadata[bindingKey].(*binding)
	r.http, r.input = c, reflect.New(b.input)
	return b.setParameters(c, r.input.Elem())
}

func (b *binding) serve(ctx context.Context, r *Request) (*response, error) {
	body, err := b.handler(ctx, r.input)
	return &response{body}, err
}

// serveWithBody decodes the body, which huma has validated against its schema,
// and calls the handler.
func (b *binding) serveWithBody(ctx context.Context, r *requestWithBody) (*response, error) {
	input := r.input.Elem()
	if len(r.Body) > 0 {
		if err := json.Unmarshal(r.Body, input.FieldByName("Body").Addr().Interface()); err != nil {
			detail := &huma.ErrorDetail{Location: "body", Message: err.Error(), Value: string(r.Body)}
			return nil, huma.NewErrorWithContext(r.http, http.StatusUnprocessableEntity, "validation failed", detail)
		}
		if raw := input.FieldByName("RawBody"); raw.IsValid() {
			raw.SetBytes(r.Body)
		}
	}
	return b.serve(ctx, &r.Request)
}
