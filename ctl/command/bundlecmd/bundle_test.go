package bundlecmd

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/ctl/cli"
)

func TestMakeReportsTheKeysOfAnUnnamedNode(t *testing.T) {
	folder, err := keys.Create(t.TempDir())
	require.NoError(t, err)
	makeBundle := func(config, keyFolder string) string {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, bundle.ConfigName), []byte(config), 0o600))
		var out bytes.Buffer
		o := makeOptions{output: filepath.Join(dir, "bundle"), keys: keyFolder}
		cmd := new(cobra.Command)
		cli.InitRoot(t.Context(), cmd, &out, &out)
		require.NoError(t, o.run(cmd, dir, &out))
		return out.String()
	}
	const unnamed = "node: {lldp: false}"

	require.NotContains(t, makeBundle("node: {name: one}", folder.Path), "note")
	require.NotContains(t, makeBundle(unnamed, noKeys), "note")
	nodes, err := folder.Nodes()
	require.NoError(t, err)
	require.Equal(t, []string{"one"}, nodes)

	for _, config := range []string{unnamed, "vms: []"} {
		require.Contains(t, makeBundle(config, folder.Path), "ringoctl key revoke ringo")
	}
	nodes, err = folder.Nodes()
	require.NoError(t, err)
	require.Equal(t, []string{"one", "ringo"}, nodes)
}
