package cloudinit

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHashPassword(t *testing.T) {
	const password = "grüne $6$ Wiese"
	for _, bad := range []string{"two\nlines", "nul\x00", strings.Repeat("x", maxPassword+1)} {
		_, err := HashPassword(bad)
		require.ErrorContains(t, err, "expected one line")
	}
	hash, err := HashPassword(password)
	require.NoError(t, err)
	require.Regexp(t, `^\$6\$rounds=50000\$[./0-9A-Za-z]{16}\$[./0-9A-Za-z]{86}$`, hash)
	again, err := HashPassword(password)
	require.NoError(t, err)
	require.NotEqual(t, hash, again, "the salt is random")

	if _, err := exec.LookPath("perl"); err != nil {
		t.Skip("no perl, which calls the system's crypt(3)")
	}
	out, err := exec.Command("perl", "-e", "print crypt($ARGV[0], $ARGV[1])", password, hash).Output()
	require.NoError(t, err)
	require.Equal(t, hash, string(out))
}
