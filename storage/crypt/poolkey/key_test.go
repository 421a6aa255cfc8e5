package poolkey

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func mustKey(t *testing.T, recoveryKey string, pool uint64) *Key {
	k, err := FromRecoveryKey(recoveryKey, pool)
	require.NoError(t, err)
	return k
}

func TestRecoveryKeyAsPeopleTypeIt(t *testing.T) {
	text := NewRecoveryKey()
	require.Regexp(t, `^([0-9A-Z]{7}-){7}[0-9A-Z]{7}$`, text)
	id := mustKey(t, text, 1).ID()
	typed := "\ufeff " + strings.NewReplacer("-", " ", "0", "o", "1", "l").Replace(strings.ToLower(text)) + "\r\n"
	require.Equal(t, id, mustKey(t, typed, 1).ID())
	require.NotEqual(t, id, mustKey(t, text, 2).ID(), "two pools have different keys")
	other := map[bool]string{true: "3", false: "2"}[text[0] == '2']
	for _, bad := range []string{"", text[1:], other + text[1:], "U" + text[1:], text[:len(text)-4] + "===="} {
		err := CheckRecoveryKey(bad)
		require.ErrorIs(t, err, ErrMalformed)
		require.NotContains(t, err.Error(), text[8:15])
	}
}

func TestKeyIsNeverPrinted(t *testing.T) {
	k := mustKey(t, NewRecoveryKey(), 1)
	text, err := json.Marshal([]any{k})
	require.NoError(t, err)
	require.Equal(t, "[{}]", string(text))
	for _, verb := range []string{"%v", "%+v", "%#v", "%x", "%s"} {
		require.Equal(t, "pool key "+k.ID(), fmt.Sprintf(verb, k))
	}
}

func TestAnyTwoSharesGiveTheKey(t *testing.T) {
	require.True(t, prime.ProbablyPrime(20))
	k := mustKey(t, NewRecoveryKey(), 1)
	for _, pair := range [][2]uint16{{1, 2}, {3, 1}, {65535, 256}} {
		a, b := k.Share("set", pair[0]), k.Share("set", pair[1])
		require.NotContains(t, string(a), string(k.Bytes()[:8]))
		got, err := Combine(a, b, k.ID())
		require.NoError(t, err)
		require.Equal(t, k.Bytes(), got.Bytes())
		for _, wrong := range [][]byte{a, b[1:], k.Share("another", pair[1])} {
			_, err = Combine(a, wrong, k.ID())
			require.ErrorIs(t, err, ErrWrong)
		}
	}
}

// stored has each form in which a key or its products are kept.
type stored struct {
	RecoveryKey, ID, Key               string
	Passphrase, Sealed, Share1, Share2 []byte
}

func TestGolden(t *testing.T) {
	text, err := os.ReadFile("testdata/key-1.json")
	require.NoError(t, err)
	var g stored
	require.NoError(t, json.Unmarshal(text, &g))
	k := mustKey(t, g.RecoveryKey, 0x1234)
	require.Equal(t, []string{g.ID, g.Key}, []string{k.ID(), hex.EncodeToString(k.Bytes())})
	require.Equal(t, [][]byte{g.Share1, g.Share2}, [][]byte{k.Share("set", 1), k.Share("set", 2)})
	plain, err := k.Open("purpose", g.Sealed)
	require.NoError(t, err)
	require.Equal(t, "text", string(plain))
	_, err = k.Open("another", g.Sealed)
	require.Error(t, err)
	_, err = UnwrapWithPassphrase("correct horse", g.Passphrase, g.ID)
	require.NoError(t, err)
	_, err = UnwrapWithPassphrase("correct horse ", g.Passphrase, g.ID)
	require.ErrorIs(t, err, ErrWrong)
}
