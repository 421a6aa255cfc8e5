package main

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

func TestNetShow(t *testing.T) {
	at(t, servertest.Install(t).WithBonds().Add(servertest.Name), "vic")
	require.Eventually(t, func() bool { return strings.Contains(ok(t, "net", "show", "near"), "partner") }, time.Minute, 10*time.Millisecond)
	require.Regexp(t, `(?s)bond +lacp\nlacp-rate +fast\nbond-hash +layer3\+4\nuplink eth0 +\w+\n +partner +02:00:00:00:00:02, key 1, port 1: active aggregatable.*traffic`,
		ok(t, "net", "show", "near"))
	require.NotContains(t, ok(t, "net", "show", "lan"), "bond")
	require.Equal(t, exitAbsent, first(call("net", "show", "none")))
}

func TestUnusableUplinks(t *testing.T) {
	s := servertest.Install(t).WithBonds().Add(servertest.Name)
	at(t, s, "ann")
	refused(t, "--uplink: bad value: eth0: in use by network near", "net", "create", "stor", "--uplink", "eth0")
	refused(t, "--uplink: bad value: eth7: ", "net", "set", "lan", "--uplink", "eth7")
	require.NotContains(t, ok(t, "export"), "eth7")
}

func TestNetworkOnAnother(t *testing.T) {
	s := servertest.Install(t).WithBonds().Add(servertest.Name)
	at(t, s, "ann")
	refused(t, `neither a network nor a node "naer"`, "net", "create", "san", "--on", "naer", "--vlan", "30")
	refused(t, "--vlan: ", "net", "create", "san", "--on", "near")
	refused(t, "--uplink: ", "net", "create", "san", "--on", "near", "--vlan", "30", "--uplink", "eth0")
	create := []string{"net", "create", "san", "--on", "near", "--vlan", "30", "--address", "10.9.0.5/24", "--role", "storage,management"}
	refused(t, "--route: ", append(create, "--route", "10.8.0.0=10.9.0.1")...)
	refused(t, "--allowed-source: ", append(create, "--allowed-source", "all")...)
	ok(t, append(create, "--route", "10.8.0.0/16=10.9.0.1", "--allowed-source", "10.9.0.0/28")...)
	require.Regexp(t, `on +near\nvlan +30\nmtu +1500\nroles +management, storage\naddresses +10.9.0.5/24\nroutes +10.8.0.0/16 via 10.9.0.1\nallowed-sources +10.9.0.0/28\n`, ok(t, "net", "show", "san"))
	require.Regexp(t, `san +uplinks: eth0.* near +30 +1500 +management,storage\n`, ok(t, "net", "list"))

	ok(t, "net", "set", "san", "--gateway", "10.9.0.254", "--dns", "10.9.0.53")
	require.Regexp(t, `gateway +10.9.0.254\ndns +10.9.0.53\nroutes `, ok(t, "net", "show", "san"))
	refused(t, "--size: found 9000", "net", "ping", "san", "10.9.0.2", "--size", "9000")
	ok(t, "net", "create", "lab", "--nat", "192.168.50.0/24", "--nat-via", "san")
	refused(t, "near cannot be deleted, because the network san uses it", "net", "delete", "near")
	refused(t, "san cannot be deleted, because the network lab uses it", "net", "delete", "san")
	require.Contains(t, succeeds(t, "net", "create", "dmz", "--on", "near", "--vlan", "31", "--address", "10.31.0.5/24"), "dmz has all roles")
	require.Empty(t, succeeds(t, "net", "create", "iot", "--on", "near", "--vlan", "32", "--address", "10.32.0.5/24", "--role", "guests"))

	ok(t, "net", "set", "far", "--bond", "static", "--lacp-rate", "")
	require.Regexp(t, `bond +static\n`, ok(t, "net", "show", "far"))
	ok(t, "net", "set", "far", "--on", "near", "--vlan", "40")
	require.Regexp(t, `on +near\nvlan +40\n`, ok(t, "net", "show", "far"))
	ok(t, "net", "set", "far", "--on", "", "--vlan", "")
	require.NotContains(t, ok(t, "net", "show", "far"), "near")
}

func TestOnNamesANodeOrANetwork(t *testing.T) {
	i := servertest.Install(t)
	a, b := i.AddMember("a"), i.AddMember("b")
	useKeyFolder(t, i.Keys)
	t.Setenv("RINGO_NODE", "a="+a.Address)
	onB := "--node=b=" + b.Address
	ok(t, "net", "create", "own", onB)
	ok(t, "net", "create", "trunk", onB)
	ok(t, "cluster", "create", "office")
	ok(t, "node", "join", a.Address, onB)

	require.Contains(t, succeeds(t, "--on", "b", "net", "set", "own", "--mtu", "1400"), "Only one node has changed")
	require.Equal(t, exitUsage, first(call("net", "set", "own", "--on", "b")))
	ok(t, "net", "set", "own", "--on", "trunk", "--on", "b", "--vlan", "7")
	require.Regexp(t, `on +trunk\nvlan +7\nmtu +1400`, ok(t, "net", "show", "own", onB))

	require.Contains(t, succeeds(t, "--on", "b", "net", "create", "trunk"), "the node had its own trunk")
	require.NotContains(t, succeeds(t, "net", "create", "wire"), "had its own")
	ok(t, "net", "create", "san", "--on", "wire", "--vlan", "30", "--role", "storage", "--address", "a=10.9.0.5/24,b=10.9.0.6/24",
		"--route", "10.8.0.0/16=10.9.0.1", "--route", "b=10.7.0.0/16=10.9.0.2")
	require.NotContains(t, succeeds(t, "net", "set", "wire", "--mtu", "1400"), "Only one node")
	refused(t, "wire cannot be deleted, because the network san uses it", "net", "delete", "wire")
	require.Contains(t, ok(t, "net", "show", "san"), "10.8.0.0/16 via 10.9.0.1")
	require.Eventually(t, func() bool {
		return strings.Contains(ok(t, "export", onB), "10.7.0.0/16=10.9.0.2")
	}, time.Minute, 20*time.Millisecond)
}
