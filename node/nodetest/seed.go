package nodetest

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// Seed is a new one for a random test, or that of RINGO_SEED, which repeats what
// a failure has printed as far as the scheduler does.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := rand.Uint64()
	if text := os.Getenv("RINGO_SEED"); text != "" {
		var err error
		seed, err = strconv.ParseUint(text, 10, 64)
		require.NoError(t, err, "RINGO_SEED")
	}
	t.Logf("RINGO_SEED=%d", seed)
	return seed
}
