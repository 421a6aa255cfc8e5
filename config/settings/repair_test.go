package settings

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOverride(t *testing.T) {
	const broken = "networks: [{name: lan, vlan: 7, nodes: {a: {addresses: 10.0.0.1/24}}}]"
	for cluster, want := range map[string]string{
		broken:                   "overridden",
		"# a comment\n" + broken: "overridden",
		broken[:len(broken)-1] + ", {name: other}]":                                                    "overridden",
		"networks: [{name: lan, vlan: 7, nodes: {a: {addresses: 10.0.0.1/24}, b: {addresses: dhcp}}}]": "overridden",
		"networks: [{name: lan, vlan: 8, nodes: {a: {addresses: 10.0.0.1/24}}}]":                       "vlan: 8",
		"networks: [{name: lan, vlan: 9, nodes: {a: {addresses: 10.0.0.1/24}}}]":                       "vlan: 9",
		"networks: [{name: other}]":                                                                    "",
	} {
		own := Empty()
		follow := func(text string) {
			shared, err := ReadShared([]byte(text))
			require.NoError(t, err)
			shared.Render(own, "a")
			stored, err := own.Text()
			require.NoError(t, err)
			own, err = Read(stored)
			require.NoError(t, err)
		}
		follow(broken)
		require.NoError(t, own.Update("networks", "lan", []byte("vlan: 8")))
		require.True(t, own.Override("networks", "lan"))
		follow(broken)
		follow(cluster)
		text, err := own.Get("networks", "lan")
		require.NoError(t, err)
		require.Contains(t, string(text), want, cluster)
		require.Equal(t, want == "", text == nil, cluster)
		require.Equal(t, want == "overridden", own.Overridden("networks") != nil, cluster)
		if want == "overridden" {
			require.Contains(t, string(text), "vlan: 8", cluster)
		}
	}
}
