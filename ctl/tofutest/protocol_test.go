package tofutest

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

// TestProviderWithoutTofu gives the provider's own tests a node. They speak the plugin protocol themselves,
// so "make test" can run them where OpenTofu is not to be had.
func TestProviderWithoutTofu(t *testing.T) {
	const provider = "../../cmd/terraform-provider-ringo"
	// The linker leaves those parts of the provider's imports out of this test that only the provider calls.
	tier.DependsOn(t, provider, "../../api", "../../config/settings", "../../internal", "../workstation")
	s, keys := servertest.New(t), t.TempDir()
	require.NoError(t, s.Keys.WriteUser("ann", keys))

	test := exec.CommandContext(t.Context(), "go", "test", "-C", provider, "-count=1", "-vet=off", "-v")
	test.Env = append(os.Environ(), "RINGO_TEST_KEYS="+keys, "RINGO_TEST_NODE="+s.Name+"="+s.Address)
	out, err := test.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "--- PASS: TestLifeOfAVM")
	require.Contains(t, string(out), "--- PASS: TestLifeOfAGroup")
}
