package proxy

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheErrorOfAReleasedNodeGetsACode(t *testing.T) {
	const later = `{"status":404,"code":"later","found":"x","more":1}`
	for sent, want := range map[string]string{
		`{"status":404,"asked":"GET /v1/x","found":"there is nothing at this path"}`: `{"status":404,"code":"no-route","asked":"GET /v1/x","found":"there is nothing at this path"}`,
		later: later, "no JSON": "no JSON",
	} {
		a := &http.Response{StatusCode: http.StatusNotFound, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(sent))}
		require.NoError(t, addCode(a))
		got, err := io.ReadAll(a.Body)
		require.NoError(t, err)
		require.Equal(t, want, string(got))
	}
}
