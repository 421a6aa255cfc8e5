package inventory

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
)

func TestHostsAndGroups(t *testing.T) {
	all := New([]Guest{
		{v1.VM{Name: "web", State: "running", Addresses: []string{"fd00::1%{{ 7 }}", "::ffff:127.0.0.1", "{{ 7 }}", "fd00::7", "10.0.0.7"},
			Definition: v1.Definition{Tags: []string{"eu-west", "{{ 7 }}"}}}, "a"},
		{v1.VM{Name: "db", State: "running", Addresses: []string{"10.0.0.99"},
			Definition: v1.Definition{CloudInit: &v1.CloudInit{User: "bea", Address: []string{"10.0.0.8/24"}}}}, "a"},
		{v1.VM{Name: "db", State: "stopped"}, "b.1"},
		{v1.VM{Name: "off", State: "stopped", Protected: true}, ""},
	})
	require.Equal(t, map[string][]string{
		"ringo": {"web", "db@a", "db@b.1", "off"}, "node_a": {"web", "db@a"}, "node_b_1": {"db@b.1"},
		"state_running": {"web", "db@a"}, "state_stopped": {"db@b.1", "off"}, "tag_eu_west": {"web"}, "tag____7___": {"web"},
	}, all.Groups)
	for key, want := range map[[2]string]string{
		{"web", "ansible_host"}: `"10.0.0.7"`, {"web", "ringo_addresses"}: `["fd00::7","10.0.0.7"]`,
		{"web", "ringo_tags"}:    `["eu-west",{"__ansible_unsafe":"{{ 7 }}"}]`,
		{"db@a", "ansible_host"}: `"10.0.0.8"`, {"db@a", "ansible_user"}: `"bea"`, {"db@b.1", "ansible_host"}: `"db"`, {"off", "ansible_host"}: `null`,
	} {
		got, err := json.Marshal(all.Hosts[key[0]][key[1]])
		require.NoError(t, err)
		require.Equal(t, want, string(got), key)
	}
}
