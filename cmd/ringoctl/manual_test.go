package main

import (
	"io"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/ctl/cli"
	"ringo/ctl/command"
)

// TestManual: the page has every command, and man finds nothing wrong with it.
func TestManual(t *testing.T) {
	page := ok(t, "manual")
	for _, want := range []string{
		`.SS "ringoctl vm start NAME`, `.SS "ringoctl bundle make DIR|ringo.yaml \-o FILE`, `\-\-options`, `.SS "ringoctl version`,
	} {
		require.Contains(t, page, want)
	}
	for _, c := range cli.AllCommands(command.New(t.Context(), "", io.Discard, io.Discard)) {
		if !c.HasSubCommands() && !c.Hidden && c.Name() != "help" {
			require.Contains(t, page, ".SS \""+command.Roff(c.CommandPath()))
		}
	}
	if _, err := exec.LookPath("groff"); err != nil {
		t.Skip("there is no groff here that judges the page")
	}
	c := exec.Command("groff", "-man", "-Tascii", "-ww", "-z")
	c.Stdin = strings.NewReader(page)
	said, err := c.CombinedOutput()
	require.NoError(t, err)
	require.Empty(t, string(said))
}

func TestRoff(t *testing.T) {
	require.Equal(t, "a\\-b\\ec\n\\&.SH\n\\&'x", command.Roff("a-b\\c\n.SH\n'x"))
}
