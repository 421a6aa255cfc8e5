package nodetest

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

// Seed returns a new seed for a random test, or the value of RINGO_SEED. "make test" always has the same one. The seed
// that a failure has printed repeats that failure, as far as the scheduler does.
func Seed(t testing.TB) uint64 {
	t.Helper()
	seed := tier.Pick(1, rand.Uint64(), rand.Uint64())
	if text := os.Getenv("RINGO_SEED"); text != "" {
		var err error
		seed, err = strconv.ParseUint(text, 10, 64)
		require.NoError(t, err, "RINGO_SEED")
	}
	t.Logf("RINGO_SEED=%d", seed)
	return seed
}
