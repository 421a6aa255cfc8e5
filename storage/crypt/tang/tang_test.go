package tang

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/testkit/tangtest"
)

func serverAt(t *testing.T, address string) Server {
	u, err := ParseURL(address)
	require.NoError(t, err)
	return Server{u, &http.Client{Transport: &http.Transport{}}}
}

func TestSecretComesBackUntilTheServerDeletesItsKey(t *testing.T) {
	real := tangtest.New(t, "../../../build")
	s, first := serverAt(t, real.Listen()), real.Thumbprint
	_, _, err := s.Bind(t.Context(), "")
	require.ErrorIs(t, err, ErrUntrusted)
	require.ErrorContains(t, err, first)
	secret, binding, err := s.Bind(t.Context(), first)
	require.NoError(t, err)
	require.False(t, bytes.Contains(binding, secret[1:17]))
	for range 2 {
		again, err := s.Recover(t.Context(), binding)
		require.NoError(t, err)
		require.Equal(t, secret, again)
		real.Rotate()
	}
	_, _, err = s.Bind(t.Context(), first)
	require.ErrorIs(t, err, ErrUntrusted)
	_, _, err = s.Bind(t.Context(), real.Thumbprint)
	require.NoError(t, err)
	real.DeleteHidden()
	_, err = s.Recover(t.Context(), binding)
	require.ErrorContains(t, err, "no longer has the key")
}

func answering(t *testing.T, text string) Server {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, text) }))
	t.Cleanup(server.Close)
	return serverAt(t, server.URL)
}

func TestAdvertisementWithAnotherExchangeKeyIsRefused(t *testing.T) {
	real := tangtest.New(t, "../../../build")
	var signed map[string]string
	require.NoError(t, serverAt(t, real.Listen()).call(t.Context(), "adv", nil, &signed))
	var set struct {
		Keys []jwk `json:"keys"`
	}
	payload, _ := b64.DecodeString(signed["payload"])
	require.NoError(t, json.Unmarshal(payload, &set))
	_, other := newPair()
	set.Keys = append([]jwk{*other.jwk()}, set.Keys...)
	payload, _ = json.Marshal(set)
	signed["payload"] = b64.EncodeToString(payload)
	text, _ := json.Marshal(signed)
	_, _, err := answering(t, string(text)).Bind(t.Context(), real.Thumbprint)
	require.ErrorContains(t, err, "the signature of its keys is wrong")
}

func TestBadAnswersAreErrors(t *testing.T) {
	_, p := newPair()
	binding := append(p.bytes(), p.bytes()...)
	offCurve := p.jwk()
	offCurve.Y = offCurve.X
	text, _ := json.Marshal(offCurve)
	for _, answer := range []string{"", "<html>", "{}", `{"payload":"e30"}`, string(text), `{"x":"` + strings.Repeat("A", 1<<20) + `"}`} {
		s := answering(t, answer)
		_, _, err := s.Bind(t.Context(), "x")
		require.Error(t, err)
		_, err = s.Recover(t.Context(), binding)
		require.Error(t, err)
	}
}

func TestErrorsNameTheirCause(t *testing.T) {
	_, p := newPair()
	s, offCurve := answering(t, "<html>"), make([]byte, pointSize)
	_, _, err := s.Bind(t.Context(), "x")
	require.ErrorContains(t, err, "it does not answer like a Tang server")
	for _, binding := range [][]byte{nil, append(p.bytes(), offCurve...), append(offCurve, p.bytes()...)} {
		_, err = s.Recover(t.Context(), binding)
		require.ErrorContains(t, err, "the binding is damaged")
	}
}

func TestAdvertisementNeedsBothKeysAndFewSignatures(t *testing.T) {
	_, p := newPair()
	exchange, signing := *p.jwk(), *p.jwk()
	signing.Algorithm, signing.Operations = "ES512", []string{"verify"}
	_, p = newPair()
	other := *p.jwk()
	for _, c := range []struct {
		keys             []jwk
		signatures       int
		thumbprint, want string
	}{
		{[]jwk{exchange}, 0, signing.thumbprint(), "does not advertise"},
		{[]jwk{signing}, 0, signing.thumbprint(), "does not advertise"},
		{[]jwk{exchange, signing}, maxSignatures + 1, signing.thumbprint(), "does not advertise"},
		{[]jwk{exchange, signing}, maxSignatures, signing.thumbprint(), "the signature of its keys is wrong"},
		{[]jwk{other, signing}, 0, other.thumbprint(), "its signing key has the thumbprint"},
	} {
		payload, _ := json.Marshal(map[string]any{"keys": c.keys})
		text, _ := json.Marshal(map[string]any{"payload": b64.EncodeToString(payload), "signatures": make([]signature, c.signatures)})
		_, _, err := answering(t, string(text)).Bind(t.Context(), c.thumbprint)
		require.ErrorContains(t, err, c.want)
	}
}

func TestTheFormsOfAThumbprint(t *testing.T) {
	real := tangtest.New(t, "../../../build")
	s := serverAt(t, real.Listen())
	for _, thumbprint := range []string{real.ThumbprintBy("S1"), real.ThumbprintBy("S384"), real.ThumbprintBy("S512"), real.Thumbprint + "="} {
		_, _, err := s.Bind(t.Context(), thumbprint)
		require.NoError(t, err, thumbprint)
	}
	a, err := s.advertisement(t.Context())
	require.NoError(t, err)
	for thumbprint, want := range map[string]string{
		"":                      "no thumbprint was given",
		real.Thumbprint[:20]:    "no SHA-1 or SHA-2 digest",
		strings.Repeat("A", 27): "none of its current keys",
		a.keys[slices.IndexFunc(a.keys, exchanges)].thumbprint(): "its exchange key",
	} {
		_, _, err := s.Bind(t.Context(), thumbprint)
		require.ErrorIs(t, err, ErrUntrusted)
		require.ErrorContains(t, err, want)
	}
}
