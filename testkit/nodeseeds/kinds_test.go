package nodeseeds

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestASoakStaysWithinItsKind(t *testing.T) {
	for i, next := range Kinds[1:] {
		k := Kinds[i]
		for offset := uint64(0); offset < end; offset += 997 {
			base := k.SoakBase(offset)
			require.True(t, base >= k.Base+k.All && base+k.Soak <= next.Base, "%s with offset %d begins above %d", k.Name, offset, base)
		}
	}
}
