package shell

import (
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestShellsTakeQuotedWordsLiterally(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("these are the shells of Unix")
	}
	words := []string{"", "$(echo ran)", "`echo ran`", "$HOME", "~", "=ls", "{a,b}", "a b", `a\`, `\'; echo ran; '`, "Büro", "!!"}
	for c := byte(' '); c <= '~'; c++ {
		words = append(words, string(c), "a"+string(c)+"b")
	}
	for _, name := range []string{"sh", "bash", "zsh", "fish"} {
		if _, err := exec.LookPath(name); err != nil && name != "sh" {
			continue
		}
		c := exec.Command(name, "-c", `printf '%s\n' `+Join(words...))
		c.Dir = t.TempDir()
		out, err := c.Output()
		require.NoError(t, err, name)
		require.Equal(t, strings.Join(words, "\n")+"\n", string(out), name)
	}
	require.Equal(t, "web main/disk-1 lan=vm_net 'a?b'", Join("web", "main/disk-1", "lan=vm_net", "a\nb"))
}

func TestQuoteWindows(t *testing.T) {
	for word, want := range map[string]string{
		`C:\keys`: `C:\keys`, `C:\My keys\`: `"C:\My keys\\"`, `a&b`: `"a&b"`, `@a`: `"@a"`, `a,b`: `"a,b"`,
		`$(calc)`: `"?(calc)"`, `a"&calc&"`: `"a?&calc&?"`, `%PATH%`: `"?PATH?"`, ``: `""`,
	} {
		require.Equal(t, want, quoteWindows(word))
	}
}
