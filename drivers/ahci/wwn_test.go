package ahci

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWWN(t *testing.T) {
	id := make([]byte, 512)
	copy(id[2*108:], []byte{0x02, 0x50, 0x8e, 0x53, 0xa1, 0x40, 0xc3, 0xb2})
	for high, want := range map[byte]string{0x41: "5002538e40a1b2c3", 0x40: "", 0xff: ""} {
		id[2*87+1] = high
		info, _ := new(port).identify(id, nil, false) // it ends at the missing 48-bit addresses
		require.Equal(t, want, info.WWN)
	}
}
