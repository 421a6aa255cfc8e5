package ntlm

import (
	"crypto/sha256"
	"fmt"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"
)

func TestCapitalsAreThoseOfSamba(t *testing.T) {
	// The digest of what toupper_m in Samba 4.17 returns for each character up to U+FFFF, in UTF-16.
	const samba = "6477edee2ae12ec8c6dd1279dc1a03d71d24e133b0782d066262feb185a6f9d8"
	var all []rune
	for r := range rune(0x10000) {
		if !utf16.IsSurrogate(r) {
			all = append(all, r)
		}
	}
	require.Equal(t, samba, fmt.Sprintf("%x", sha256.Sum256(UTF16(upper(string(all))))))
	require.Equal(t, "JÜRGEN YıLMAZ șTEFAN", upper("jürgen yılmaz ștefan"))
}
