package settings

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSharedServices(t *testing.T) {
	render := func(cluster, own string, leave bool) string {
		s, err := ReadShared([]byte(cluster))
		require.NoError(t, err)
		tree, err := Read([]byte(own))
		require.NoError(t, err)
		s.Render(tree, "a")
		if leave {
			require.True(t, tree.Unmark())
		}
		text, err := tree.Text()
		require.NoError(t, err)
		return string(text)
	}
	const cluster = "node:\n  ups:\n    name: rack\n    server: nut\n  ntp: [t1, t2]\n"
	const both = "node: {syslog: log, ntp: [t1, t2], ups: {name: rack, server: nut}}"
	for _, own := range []string{
		"node: {syslog: log}",
		"node:\n  # ours\n  ntp: old\n  syslog: log\n  ups: {name: old, scope: node}\n",
		"node.ntp: old\nnode.ups.name: old\nnode: {syslog: log, ups.scope: node}",
	} {
		text := render(cluster, own, false)
		require.YAMLEq(t, both, text)
		require.Equal(t, text, render(cluster, text, false))
		require.YAMLEq(t, "node: {syslog: log}", render("{}", text, false))
		require.YAMLEq(t, both, render("{}", render(cluster, own, true), false), "a node that has left keeps them")
	}
	for _, wrong := range []string{"node: {name: a}", "node: [ntp]"} {
		_, err := ReadShared([]byte(wrong))
		require.ErrorContains(t, err, "line 1: node: ")
	}
}
