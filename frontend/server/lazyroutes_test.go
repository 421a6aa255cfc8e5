package server

import (
	"context"
	"net/http"
	"testing"

	"github.com/danielgtaylor/huma/v2"
	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// countedBody counts how often its schema is built.
type countedBody struct{}

var schemasBuilt int

func (countedBody) Schema(huma.Registry) *huma.Schema {
	schemasBuilt++
	return &huma.Schema{Type: huma.TypeObject}
}

// A node would otherwise build the schemas of the whole API at its first request, and keep them.
func TestAddingARouteBuildsSchemasOnlyForTheDescription(t *testing.T) {
	echo := func(_ context.Context, in *body[countedBody]) (*body[countedBody], error) { return in, nil }
	for _, describing := range []bool{false, true} {
		schemasBuilt = 0
		r := &routes{mux: http.NewServeMux(), api: newAPI(new(boundOperation)), describing: describing}
		add(r, v1.RoleView, operation(http.MethodPost, "/v1/echo", "echo", "Echo"), echo)
		require.Equal(t, describing, schemasBuilt > 0)
	}
}
