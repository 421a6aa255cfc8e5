package nucleus

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestLacks: a CPU may have more than the first one, but not less.
func TestLacks(t *testing.T) {
	first, own := features{2: 0b0110, 6: 0xe7}, features{2: 0b1110, 6: 0xe7}
	_, bits := first.lacks(&own)
	require.Zero(t, bits)
	own[6] = 0x7 // no AVX-512
	word, bits := first.lacks(&own)
	require.EqualValues(t, 6, word)
	require.EqualValues(t, 0xe0, bits)

	readFeatures(&firstFeatures)
	require.NotZero(t, firstFeatures)
	require.False(t, noteLacks(), "the same processor")
	require.False(t, reportLacks())
	firstFeatures[11] |= 1 << 31
	require.True(t, noteLacks())
	require.True(t, reportLacks())
	require.False(t, reportLacks(), "the next one has it")
}
