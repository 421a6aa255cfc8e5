package volume

import (
	"crypto/sha256"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
)

func TestPastedChecksums(t *testing.T) {
	digits := strings.Repeat("ab", 32)
	for _, form := range []string{
		"%s", "SHA256:%s", "%s  debian 13.iso\n", "%s *debian.iso", `\%s  a\\b.iso`, "SHA256 (Fedora (1).iso) = %s", "SHA2-256(a.iso)= %s",
	} {
		got, valid := parseChecksum(fmt.Sprintf(form, strings.ToUpper(digits)))
		require.True(t, valid, form)
		require.Equal(t, "sha256:"+digits, got)
	}
	got, valid := parseChecksum(digits + digits + "  a.iso")
	require.True(t, valid)
	require.Equal(t, "sha512:"+digits+digits, got)
	for _, form := range []string{"%s0", "sha512:%s", "%[1]s  a.iso\n%[1]s  b.iso", "SHA3-256 (a.iso) = %s", "%.40s  a.iso"} {
		_, valid := parseChecksum(fmt.Sprintf(form, digits))
		require.False(t, valid, form)
	}
}

func TestChecksumOfAFileWithoutASize(t *testing.T) {
	file := v1.NewUpload{Checksum: fmt.Sprintf("sha256:%x", sha256.Sum256([]byte("right")))}
	for _, content := range []string{"right", "wrong", "righ"} {
		r, err := withChecksum(strings.NewReader(content), file)
		require.NoError(t, err)
		_, err = io.ReadAll(r)
		require.Equal(t, content == "right", err == nil, content)
	}
}
