package main

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

const guestOnLab = "name: web\nmemory: 8M\nkernel: talk\nnics: [{network: lab}]"

func TestNATNetwork(t *testing.T) {
	at(t, servertest.New(t), "ann")
	refused(t, "--nat: bad value: found \"true\", expected the IPv4 subnet", "net", "create", "lab", "--nat", "true")
	create := []string{"net", "create", "lab", "--nat", "192.168.50.0/24"}
	refused(t, "--nat-via: bad value: the node has no IPv4 address on network lan", append(create, "--nat-via", "lan")...)
	refused(t, "--forward: bad value: found \"tcp/443=web\"; the node uses tcp/443 itself", append(create, "--forward", "tcp/443=web")...)
	ok(t, create...)
	require.Regexp(t, `nat +192.168.50.0/24, gateway 192.168.50.1\nnat-via +none: guests have no way out\ndomain +lab.internal\n`, ok(t, "net", "show", "lab"))
	_, health, _ := call("node", "show")
	require.Contains(t, health, "the NAT network lab has no way out")

	ok(t, "net", "create", "wan", "--address", "192.0.2.5/24", "--gateway", "192.0.2.1", "--dns", "192.0.2.1")
	ok(t, "vm", "create", "-f", write(t, guestOnLab))
	ok(t, "net", "set", "lab", "--forward", "tcp/2222=web:22,udp/53=gone")
	shown := ok(t, "net", "show", "lab")
	require.Regexp(t, `nat-via +wan, as 192.0.2.5\n.*\ndns +forwards to 192.0.2.1;`, shown)
	lease := regexp.MustCompile(`lease (\S+) +web \(\S+\), dhcp, off\n`).FindStringSubmatch(shown)
	require.NotNil(t, lease, shown)
	require.Regexp(t, `forward +tcp/2222=web:22: to `+lease[1]+`, 0 connections so far\nforward +udp/53=gone:53: the network has no such VM`, shown)
	ok(t, "vm", "start", "web")
	require.Regexp(t, `lease `+lease[1]+` .* dhcp, unused`, ok(t, "net", "show", "lab"))
	ok(t, "vm", "set", "web", "nics[0].addresses=192.168.50.10")
	require.Regexp(t, `lease 192.168.50.10 .* reserved, unused\nforward .* to 192.168.50.10,`, ok(t, "net", "show", "lab"))

	refused(t, "the way out of network lab is \"none\"", "net", "set", "lab", "--nat-via", "none")
	ok(t, "vm", "stop", "web")
	ok(t, "vm", "delete", "web", "--yes")
	ok(t, "net", "delete", "lab", "--yes")
}

func TestNATInACluster(t *testing.T) {
	i := servertest.Install(t)
	a, b := i.AddMember("a"), i.AddMember("b")
	a.FormCluster(b)
	useKeyFolder(t, i.Keys)
	t.Setenv("RINGO_NODE", "a="+a.Address)
	onB := "--node=b=" + b.Address
	ok(t, "net", "create", "lab", "--nat", "192.168.50.0/24", "--forward", "tcp/2222=web:22", "--forward", "b=tcp/2223=web:22")
	require.Eventually(t, func() bool {
		_, out, _ := call("net", "show", "lab", onB)
		return strings.Contains(out, "tcp/2223=web:22") && !strings.Contains(out, "2222")
	}, time.Minute, 20*time.Millisecond)

	ok(t, "vm", "create", "-f", write(t, guestOnLab))
	ok(t, "vm", "start", "web")
	lease := regexp.MustCompile(`lease \S+ +web .*`).FindString(ok(t, "net", "show", "lab"))
	require.Contains(t, succeeds(t, "vm", "migrate", "web", "--to", "b", "--check"), "warning: NAT network lab belongs to one node")
	ok(t, "vm", "migrate", "web", "--to", "b")
	require.Contains(t, ok(t, "net", "show", "lab", onB), strings.TrimSuffix(lease, " on a")+" on b")
	require.Contains(t, lease, "192.168.50.")
}

func TestListsCoverTheCluster(t *testing.T) {
	i := servertest.Install(t)
	a, b := i.AddMember("a"), i.AddMember("b")
	a.FormCluster(b)
	useKeyFolder(t, i.Keys)
	t.Setenv("RINGO_NODE", "a="+a.Address)
	ok(t, "net", "create", "lab", "--nat", "192.168.50.0/24", "--forward", "tcp/2222=web:22,udp/53=gone")
	require.Eventually(t, func() bool { return strings.Contains(ok(t, "--on", "b", "net", "list"), "lab") }, time.Minute, 20*time.Millisecond)
	ok(t, "--on", "b", "vm", "create", "-f", write(t, guestOnLab))
	ok(t, "--on", "b", "vm", "start", "web")
	ok(t, "--on", "b", "volume", "create", "main/far", "1M")

	require.Regexp(t, `lease \S+ +web .* on b\nforward +tcp/2222=web:22: to \S+ on b, .*\nforward +udp/53=gone:53: the network has no such VM on any node`, ok(t, "net", "show", "lab"))
	require.Contains(t, ok(t, "--on", "a", "net", "show", "lab"), "tcp/2222=web:22: the network has no such VM on this node")
	networks := ok(t, "net", "list")
	require.Regexp(t, `(?m)^lab +uplinks: .* \(all\)$`, networks)
	require.Regexp(t, `(?m)^lab +web/0 .* b$`, networks)
	require.Len(t, regexp.MustCompile(`(?m)^lab +uplinks`).FindAllString(networks, -1), 1)
	require.Len(t, regexp.MustCompile(`(?m)^lan +uplinks`).FindAllString(networks, -1), 2, "each node defines its own")
	require.Regexp(t, `(?m)^main/far .* b$`, ok(t, "volume", "list"))
	require.NotContains(t, ok(t, "--on", "a", "volume", "list"), "main/far")
	refusedWith(t, exitUsage, "ringoctl node drain --on b", "node", "drain", "b")

	b.Fail()
	for _, group := range []string{"volume", "net", "task"} {
		code, _, warnings := call(group, "list")
		require.Equal(t, exitOK, code)
		require.Contains(t, warnings, "do not answer: b", group)
	}
}
