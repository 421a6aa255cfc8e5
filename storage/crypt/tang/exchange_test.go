package tang

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha512"
	"encoding/json"
	"math/big"
	"testing"

	"github.com/stretchr/testify/require"
)

func joseSignature(a, b *big.Int) []byte {
	return append(a.FillBytes(make([]byte, coordinateSize)), b.FillBytes(make([]byte, coordinateSize))...)
}

// The tests with a real server are long ones. Here an advertisement is signed as in RFC 7515.
func TestBindTakesASignedAdvertisement(t *testing.T) {
	private, err := ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
	require.NoError(t, err)
	raw, err := private.PublicKey.Bytes()
	require.NoError(t, err)
	public, err := parsePoint(raw)
	require.NoError(t, err)
	signing := *public.jwk()
	signing.Algorithm, signing.Operations = "ES512", []string{"verify"}
	scalar, exchange := newPair()
	keys, _ := json.Marshal(map[string]any{"keys": []jwk{signing, *exchange.jwk()}})
	protected, payload := b64.EncodeToString([]byte(`{"alg":"ES512"}`)), b64.EncodeToString(keys)
	digest := sha512.Sum512([]byte(protected + "." + payload))
	r, s, err := ecdsa.Sign(rand.Reader, private, digest[:])
	require.NoError(t, err)
	advertisement, _ := json.Marshal(map[string]string{"protected": protected, "payload": payload, "signature": b64.EncodeToString(joseSignature(r, s))})

	secret, binding, err := answering(t, string(advertisement)).Bind(t.Context(), signing.thumbprint())
	require.NoError(t, err)
	client, err := parsePoint(binding[pointSize:])
	require.NoError(t, err)
	require.Equal(t, client.times(scalar).bytes(), secret)

	_, err = answering(t, "<html>").Recover(t.Context(), binding)
	require.ErrorContains(t, err, "it does not answer like a Tang server")
}
