package server_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/testkit/tier"
)

// TestGeneratedClient: a public generator makes a client from the node's description, and
// that can define and run a VM.
func TestGeneratedClient(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	generator, err := filepath.Abs("../../build/bin/oapi-codegen")
	require.NoError(t, err)
	if testing.Short() {
		t.Skip("-short leaves it out")
	}
	if _, err := os.Stat(generator); err != nil {
		tier.Missing(t, "make install fetches the generator")
	}
	s := newSite(t)
	dir := t.TempDir()
	for _, name := range []string{"main.go", "go.mod", "go.sum"} {
		text, err := os.ReadFile(filepath.Join("testdata", "generated", name+".txt"))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), text, 0o600))
	}
	text := s.read(s.browser(), "/v1/openapi.json")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "openapi.json"), []byte(text), 0o600))
	in := func(program string, args ...string) string {
		t.Helper()
		c := exec.CommandContext(t.Context(), program, args...)
		c.Dir = dir
		out, err := c.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	in(generator, "-generate", "types,client", "-package", "main", "-o", "client.go", "openapi.json")

	require.NoError(t, s.Keys.WriteUser("ann", dir))
	made := s.token("ann", v1.NewToken{Role: v1.RoleAdminister, Days: 1})
	in("go", "build", "-o", "generated", ".")
	out := in("./generated", s.Address, filepath.Join(dir, keys.AuthorityFile), made.Token)
	require.Equal(t, "made running", strings.TrimSpace(out))
}
