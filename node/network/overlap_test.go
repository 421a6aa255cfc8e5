package network

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestSortedPrefixesOverlapWhenSomePairDoes(t *testing.T) {
	prefixes := rapid.SliceOf(rapid.Custom(func(t *rapid.T) netip.Prefix {
		address := netip.AddrFrom4([4]byte{10, 3: rapid.Byte().Draw(t, "host")})
		if rapid.Bool().Draw(t, "IPv6") {
			address = netip.AddrFrom16([16]byte{0xFD, 15: address.As4()[3]})
		}
		return netip.PrefixFrom(address, address.BitLen()-rapid.IntRange(0, 6).Draw(t, "host bits"))
	}))
	rapid.Check(t, func(t *rapid.T) {
		a, b := prefixes.Draw(t, "a"), prefixes.Draw(t, "b")
		require.Equal(t, anyPair(a, b, netip.Prefix.Overlaps), prefixesOverlap(a, b))
	})
}
