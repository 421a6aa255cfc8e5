package tofutest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/config/settings"
)

const filteredVM = `
resource "ringo_network" "wire" {
  name = "wire"
}
resource "ringo_network" "dmz" {
  name = "dmz"
  # on
}
resource "ringo_address_set" "admins" {
  name      = "admins"
  addresses = ["10.0.0.1/32", "FD00:0::/64"]
}
resource "ringo_firewall_group" "web" {
  name = "web"
  tags = ["web"]
  in = [
    { allow = ["TCP/443"], from = ["any"] },
    { allow = ["tcp/22", "ping"], from = [ringo_address_set.admins.name], comment = "yes" },
  ]
}
resource "ringo_vm" "shop" {
  name   = "shop"
  memory = "32M"
  kernel = "talk"
  node   = "b"
  nics   = { 1 = { network = ringo_network.wire.name, firewall = [ringo_firewall_group.web.name], addresses = ["10.0.0.2"], connections = 512 } }
}
`

func TestNetworksAndFirewall(t *testing.T) {
	w, all := threeNodes(t)
	c := all[2].As("ann")
	group := func() v1.FirewallGroupStatus {
		x, err := c.Firewall().Get(t.Context())
		require.NoError(t, err)
		return x.Groups[0]
	}
	w.configure(filteredVM)
	w.apply("5 added, 0 changed, 0 destroyed")
	born := vmOn(t, c, "shop")
	require.Equal(t, []any{[]string{"shop"}, 2}, []any{group().VMs, len(group().In)})
	w.refuses("plan", "in[0].from is empty", `["any"]`, "[]")

	w.edit("# on", "on = ringo_network.wire.name\n vlan = 40", "network = ringo_network.wire.name", "network = ringo_network.dmz.name",
		"in = [", "out = [{ deny = [\"any\"] }]\n in = [\n { deny = [\"udp\"], from = [\"10.0.0.9\"] },", `"10.0.0.1/32"`, `"10.0.0.0/28"`)
	w.apply("0 added, 4 changed, 0 destroyed")
	v := vmOn(t, c, "shop")
	require.Equal(t, []any{born.Starts, "dmz", 0}, []any{v.Starts, v.Definition.NICs[0].Network, len(v.Pending)})
	require.Equal(t, []string{"udp"}, group().In[0].Deny)

	// What is changed by hand is changed back.
	_, err := c.Firewall().ChangeGroup(t.Context(), "web", client.Any, v1.FirewallGroup{Name: "web"})
	require.NoError(t, err)
	w.edit(`, from = ["any"]`, "")
	w.apply("0 added, 1 changed, 0 destroyed")
	require.Len(t, group().In, 3)
	w.reimport(map[string]string{
		"ringo_vm.shop": "shop", "ringo_network.wire": "wire", "ringo_network.dmz": "dmz", "ringo_firewall_group.web": "web", "ringo_address_set.admins": "admins",
	})
	require.Contains(t, w.run("destroy", "-auto-approve"), "5 destroyed")
}

func TestRoutesAndAllowedSources(t *testing.T) {
	w, s := shopOnNode(t)
	c := s.As("ann")
	require.NoError(t, s.Node.Editor.Change(func(t *settings.Tree) error { return t.Update("networks", "dmz", []byte("addresses: 10.9.0.5/24")) }))
	w.edit("mtu  = 1400", "mtu = 1400\n routes = [\"10.8.0.0/16=10.9.0.1\"]\n allowed_sources = [\"10.9.0.7/32\"]")
	w.apply("0 added, 1 changed, 0 destroyed")
	networks, err := c.Node().Networks(t.Context())
	require.NoError(t, err)
	dmz := networks[len(networks)-1]
	require.Equal(t, []any{[]string{"10.8.0.0/16 via 10.9.0.1"}, []string{"10.9.0.7/32"}}, []any{dmz.Routes, dmz.AllowedSources})
}
