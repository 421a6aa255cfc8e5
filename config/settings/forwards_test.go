package settings

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestForwardsFollowARename(t *testing.T) {
	const text = `networks:
- name: web
  forwards: tcp/80=NAME, tcp/81=web2:80, tcp/2222=NAME:22 # the shop
- name: lab
  nodes:
    a:
      forwards: [udp/53=NAME, tcp/82=my-web]
- name: unwanted
  forwards: tcp/83=web
- name: lan
`
	tree, err := Read([]byte(strings.ReplaceAll(text, "NAME", "web")))
	require.NoError(t, err)
	changed := tree.RenameForwardTarget("web", "shop", func(network string) bool { return network != "unwanted" })
	require.Equal(t, []string{"web", "lab"}, changed)
	got, err := tree.Text()
	require.NoError(t, err)
	require.Equal(t, strings.ReplaceAll(text, "NAME", "shop"), string(got))
}

func TestForwardsAreRemoved(t *testing.T) {
	tree, err := Read([]byte(`networks:
- name: web
  forwards: tcp/80=web, tcp/81=web2
  nodes:
    a:
      forwards: [udp/53=web:53]
`))
	require.NoError(t, err)
	require.Equal(t, []string{"web"}, tree.RenameForwardTarget("web", "", func(string) bool { return true }))
	got, err := tree.Text()
	require.NoError(t, err)
	require.Contains(t, string(got), "forwards: [tcp/81=web2]\n")
	require.Contains(t, string(got), "forwards: []\n")
}
