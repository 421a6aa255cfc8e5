package vmimport

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSocketsAreKeptOrNoted(t *testing.T) {
	for _, c := range []struct {
		vcpus, cores int
		below05      bool
		key, note    string
	}{
		{12, 6, false, "cores-per-socket: 6", ""},
		{4, 1, false, "cores-per-socket: 1", ""},
		{4, 4, true, "", ""},
		{4, 0, false, "", ""},
		{6, 4, false, "", "do not fill them"},
		{12, 6, true, "", "final upgrade"},
	} {
		p, err := Make(&System{Name: "a", VCPUs: c.vcpus, CoresPerSocket: c.cores}, Options{BelowLevel05: c.below05})
		require.NoError(t, err)
		if c.key == "" {
			require.NotContains(t, string(p.Definition), "cores-per-socket")
		}
		require.Contains(t, string(p.Definition), c.key)
		notes := strings.Join(p.Notes, "\n")
		require.Contains(t, notes, c.note)
		require.Equal(t, c.note != "", strings.Contains(notes, "sockets"), "%+v", c)
	}
}
