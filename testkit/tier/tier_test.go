package tier

import (
	"testing"

	"github.com/stretchr/testify/require"
)

type skipped bool

func (*skipped) Helper()       {}
func (s *skipped) Skip(...any) { *s = true }

func TestTiers(t *testing.T) {
	for _, c := range []struct {
		quick, soak, want  string
		noLong, noSoakOnly skipped
	}{
		{"1", "", "quick", true, true},
		{"", "", "all", false, true},
		{"", "10m", "soak", false, false},
		{"1", "10m", "soak", false, false},
	} {
		t.Setenv("RINGO_QUICK", c.quick)
		t.Setenv("RINGO_SOAK", c.soak)
		require.Equal(t, c.want, Pick("quick", "all", "soak"))
		var long, soakOnly skipped
		Long(&long)
		SoakOnly(&soakOnly)
		require.Equal(t, c.noLong, long, c.want)
		require.Equal(t, c.noSoakOnly, soakOnly, c.want)
	}
}

type ended struct {
	skipped
	failed bool
}

func (e *ended) Fatal(...any) { e.failed = true }

func TestMissing(t *testing.T) {
	for value, want := range map[string]ended{"1": {failed: true}, "": {skipped: true}} {
		t.Setenv("RINGO_REQUIRE_QEMU", value)
		var got ended
		Missing(&got, "a tool")
		require.Equal(t, want, got, "RINGO_REQUIRE_QEMU=%s", value)
	}
}
