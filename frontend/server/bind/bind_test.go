package bind

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"
	"github.com/stretchr/testify/require"
)

type Parameters struct {
	Name  string    `path:"name" maxLength:"3" doc:"a name"`
	Match string    `header:"If-Match"`
	To    string    `query:"to" required:"true" enum:"a,b"`
	List  []string  `query:"list" maxItems:"2"`
	N     int       `query:"n" minimum:"0"`
	U     uint64    `query:"u"`
	B     bool      `query:"b"`
	T     time.Time `query:"t"`
}

type Thing struct {
	Size int8 `json:"size"`
}

// compare checks that an operation has the description and the answers that huma.Register would give it.
func compare[I any](t *testing.T, requests ...[2]string) {
	transcript := func(register func(huma.API, huma.Operation)) []any {
		mux := http.NewServeMux()
		api := humago.New(mux, huma.Config{
			OpenAPI: &huma.OpenAPI{}, Formats: huma.DefaultFormats, DefaultFormat: "application/json", RejectUnknownQueryParameters: true,
		})
		register(api, huma.Operation{Method: http.MethodPut, Path: "/{name}", OperationID: "put", Errors: []int{http.StatusNotFound}})
		description, err := json.Marshal(api.OpenAPI())
		require.NoError(t, err)
		all := []any{string(description)}
		for _, r := range requests {
			q, w := httptest.NewRequest(http.MethodPut, r[0], strings.NewReader(r[1])), httptest.NewRecorder()
			q.Header.Set("If-Match", "*")
			mux.ServeHTTP(w, q)
			all = append(all, r, w.Code, w.Body.String())
		}
		return all
	}
	require.Equal(t, transcript(func(api huma.API, op huma.Operation) {
		huma.Register(api, op, func(_ context.Context, in *I) (*response, error) { return &response{in}, nil })
	}), transcript(func(api huma.API, op huma.Operation) {
		Register(api, op, reflect.TypeFor[I](), func(_ context.Context, in reflect.Value) (any, error) { return in.Interface(), nil })
	}))
}

func TestParametersAreAsInHuma(t *testing.T) {
	compare[struct{}](t, [2]string{"/x"}, [2]string{"/x?y=1"})
	compare[Parameters](t, [][2]string{
		{"/x?to=a&list=p,q&n=3&u=18446744073709551615&b=true&t=2026-01-02T03:04:05.6Z"},
		{"/long?to=c&list=p,q,r&n=-1"}, {"/x?n=x&u=-1&b=2&t=now"}, {"/x?name=1"}, {"/x?to=a&b&n=", "ignored"},
	}...)
}

func TestBodiesAreAsInHuma(t *testing.T) {
	requests := [][2]string{{"/long", `{"size":1}`}}
	for _, body := range []string{`{"size":1}`, `{"size":300}`, `{"other":1}`, `{`, `null`, ``} {
		requests = append(requests, [2]string{"/x?to=a", body})
	}
	compare[struct {
		Parameters
		Body    Thing
		RawBody []byte `contentType:"application/octet-stream"`
	}](t, requests...)
	compare[struct {
		Parameters
		Body *Thing
	}](t, requests...)
}
