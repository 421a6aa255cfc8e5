package backupcmd

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/control/backup"
)

func TestRestoredPoolsKeepEncryptionAndScrubs(t *testing.T) {
	pools := backup.ClusterPools([]v1.Pool{
		{Name: "vault", Device: "east/1", Cluster: true, Copies: 1, Encrypted: true, Integrity: &v1.Integrity{Checksums: true, ScrubDays: 7}},
		{Name: "old", Device: "east/2", Cluster: true, Copies: 1},
	})
	var out strings.Builder
	require.NoError(t, WriteSettings(&out, &backup.Settings{Cluster: &v1.ClusterConfiguration{}, Pools: pools}, filepath.Join(t.TempDir(), "out")))
	require.Contains(t, out.String(), "pool create vault east/1 --copies 1 --encrypt\nringoctl pool set vault --checksums on --scrub-days 7\n")
	require.Regexp(t, "pool create old east/2 --copies 1\n$", out.String())
}
