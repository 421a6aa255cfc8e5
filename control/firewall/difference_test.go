package firewall

import (
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
)

func TestTheDifferenceOfTwoGroups(t *testing.T) {
	https := v1.FirewallRule{Allow: []string{"tcp/443"}}
	ssh := v1.FirewallRule{Allow: []string{"tcp/22", "ping"}, From: []string{"admins"}}
	last := v1.FirewallGroup{Tags: []string{"web"}, In: []v1.FirewallRule{https, ssh}}
	for want, next := range map[string]v1.FirewallGroup{
		"":                    last,
		"-in 1 allow tcp/443": {Tags: last.Tags, In: []v1.FirewallRule{ssh}},
		"-tag web; +tag shop; priority=5; +out 1 deny any (why)": {
			Tags: []string{"shop"}, Priority: 5, In: last.In, Out: []v1.FirewallRule{{Deny: []string{"any"}, Comment: "why"}},
		},
		"-in 1 allow tcp/443; -in 2 allow tcp/22,ping from admins; +in 1 allow tcp/22,ping from admins; +in 2 allow tcp/443": {
			Tags: last.Tags, In: []v1.FirewallRule{ssh, https},
		},
	} {
		require.Equal(t, want, groupDifference(last, next))
	}
}
