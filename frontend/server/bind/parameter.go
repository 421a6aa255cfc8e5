package bind

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"
)

// parameter is a field of an input that comes from the path, the query or a header.
type parameter struct {
	*huma.Param
	field   []int
	get     func(huma.Context, string) string
	parse   func(string) (any, error)
	invalid string // the message if parse fails
}

var locations = map[string]func(huma.Context, string) string{
	"path": huma.Context.Param, "query": huma.Context.Query, "header": huma.Context.Header,
}

// newParameter returns the parameter that a field of an input declares. ok is
// false if the field is not a parameter. It panics if the field's type is not
// supported.
func newParameter(schemas huma.Registry, f reflect.StructField) (p parameter, ok bool) {
	for in, get := range locations {
		if name := f.Tag.Get(in); name != "" {
			p = parameter{Param: &huma.Param{Name: name, In: in}, field: f.Index, get: get}
		}
	}
	if p.Param == nil {
		return p, false
	}
	p.Schema = huma.SchemaFromField(schemas, f, "")
	p.Description, p.Required = p.Schema.Description, p.In == "path" || f.Tag.Get("required") == "true"
	if p.In == "query" {
		p.Explode = new(false)
	}
	switch reflect.Zero(f.Type).Interface().(type) {
	case string:
		p.parse = func(s string) (any, error) { return s, nil }
	case []string:
		p.parse = func(s string) (any, error) { return strings.Split(s, ","), nil }
	case int, int64:
		p.parse, p.invalid = func(s string) (any, error) { return strconv.ParseInt(s, 10, 64) }, "invalid integer"
	case uint64:
		p.parse, p.invalid = func(s string) (any, error) { return strconv.ParseUint(s, 10, 64) }, "invalid integer"
	case bool:
		p.parse, p.invalid = func(s string) (any, error) { return strconv.ParseBool(s) }, "invalid boolean"
	case time.Time:
		p.parse = func(s string) (any, error) { return time.Parse(time.RFC3339Nano, s) }
		p.invalid = "invalid date/time for format " + time.RFC3339Nano
	}
	if p.parse == nil || p.Schema.Default != nil {
		panic(fmt.Sprintf("parameter %s: its type %v or its default is not supported", p.Name, f.Type))
	}
	return p, true
}

// setParameters sets the fields of input from the request's parameters. It
// returns an error for each parameter that is invalid or unknown.
func (b *binding) setParameters(c huma.Context, input reflect.Value) []error {
	var result huma.ValidateResult
	url := c.URL()
	for name := range url.Query() {
		if !slices.ContainsFunc(b.parameters, func(p parameter) bool { return p.In == "query" && p.Name == name }) {
			result.Add(location("query", name), "", "unknown query parameter")
		}
	}
	if len(result.Errors) > 0 {
		return result.Errors
	}
	for _, p := range b.parameters {
		if text := p.get(c, p.Name); text != "" {
			b.set(p, input.FieldByIndex(p.field), text, &result)
		} else if p.Required {
			result.Add(location(p.In, p.Name), "", "required "+p.In+" parameter is missing")
		}
	}
	return result.Errors
}

func (b *binding) set(p parameter, field reflect.Value, text string, result *huma.ValidateResult) {
	at := location(p.In, p.Name)
	v, err := p.parse(text)
	if err != nil {
		result.Add(at, text, p.invalid)
		return
	}
	field.Set(reflect.ValueOf(v).Convert(field.Type()))
	if p.Schema.Type == huma.TypeString { // a time is a string in the schema too
		v = text
	}
	huma.Validate(b.schemas, p.Schema, at, huma.ModeWriteToServer, v, result)
}

func location(in, name string) *huma.PathBuffer {
	at := huma.NewPathBuffer(nil, 0)
	at.Push(in)
	at.Push(name)
	return at
}
