package scsiproto

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParseSense(t *testing.T) {
	for name, c := range map[string]struct {
		data []byte
		want Sense
		ok   bool
	}{
		"fixed":                   {[]byte{0x70, 2: 0x06, 12: 0x2a, 0x09}, Sense{KeyUnitAttention, 0x2a09, false}, true},
		"fixed, with flags":       {[]byte{0xf1, 2: 0xe3, 12: 0x0c, 0x02}, Sense{KeyMediumError, 0x0c02, true}, true},
		"fixed, only the key":     {[]byte{0x70, 0, 0x02}, Sense{Key: KeyNotReady}, true},
		"fixed, without the key":  {[]byte{0x71, 0}, Sense{}, false},
		"descriptor":              {[]byte{0x72, 0x05, 0x24, 0x01}, Sense{KeyIllegalRequest, 0x2401, false}, true},
		"descriptor, deferred":    {[]byte{0x73, 0x04, 0x44, 0x00}, Sense{KeyHardwareError, 0x4400, true}, true},
		"descriptor, without key": {[]byte{0x72}, Sense{}, false},
		"a vendor's format":       {[]byte{0x7f, 0x05, 0x24, 0x01}, Sense{}, false},
		"empty":                   {nil, Sense{}, false},
	} {
		got, ok := ParseSense(c.data)
		require.Equal(t, c.want, got, name)
		require.Equal(t, c.ok, ok, name)
	}
}

func TestParseCapacity(t *testing.T) {
	c, tooLarge := ParseCapacity10([Capacity10Length]byte{0, 0, 1, 0xff, 0, 0, 2, 0})
	require.Equal(t, Capacity{LastSector: 511, Sector: 512}, c)
	require.False(t, tooLarge)
	_, tooLarge = ParseCapacity10([Capacity10Length]byte{0xff, 0xff, 0xff, 0xff, 0, 0, 2, 0})
	require.True(t, tooLarge)

	c = ParseCapacity16([Capacity16Length]byte{3: 1, 10: 2, 13: 0x13, 14: 0x80})
	require.Equal(t, Capacity{LastSector: 1 << 32, Sector: 512, PhysicalShift: 3, Thin: true}, c)
	require.Equal(t, Capacity{UnmappedZero: true}, ParseCapacity16([Capacity16Length]byte{14: 0x40}))
}
