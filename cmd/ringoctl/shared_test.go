package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/node/nodetest"
)

func TestNetworksOfACluster(t *testing.T) {
	i := servertest.Install(t)
	a, b, c := i.AddMember("a"), i.AddMember("b"), i.AddMember("c")
	useKeyFolder(t, i.Keys)
	t.Setenv("RINGO_NODE", "a="+a.Address)
	onB, onC := "--node=b="+b.Address, "--node=c="+c.Address
	has := func(node, text string) func() bool {
		return func() bool { return strings.Contains(ok(t, "export", node), text) }
	}

	ok(t, "net", "create", "own", "--mtu", "1400", onC) // in no cluster
	refused(t, `--mtu: wrong type: found "big"`, "net", "create", "x", "--mtu", "big", onC)
	ok(t, "cluster", "create", "office")
	ok(t, "node", "join", a.Address, onB)

	refused(t, "--mtu: on node a: ", "net", "create", "store", "--mtu", "90000")
	refused(t, `no node "x"`, "net", "create", "store", "--address", "x=10.0.0.1/24")
	refused(t, "--address: on node b: ", "net", "create", "store", "--address", "b=10.0.0.300/24")
	require.Regexp(t, `a +add +networks store\nb +add +networks store`, ok(t, "net", "create", "store", "--mtu", "9000", "--address", "a=10.0.0.1/24,b=10.0.0.2/24"))
	require.Eventually(t, has(onB, "10.0.0.2/24"), time.Minute, 20*time.Millisecond)
	require.Contains(t, ok(t, "net", "list", onB), "store")

	// A node that joins later gets them, and keeps its own.
	ok(t, "node", "join", a.Address, onC)
	require.Eventually(t, has(onC, "mtu: 9000"), time.Minute, 20*time.Millisecond)
	own := ok(t, "export", onC)
	require.Contains(t, own, "mtu: 1400")
	refused(t, "store is defined by the cluster: mtu", "apply", "-f", write(t, strings.Replace(own, "9000", "1500", 1)), onC)
	ok(t, "apply", "-f", write(t, regexp.MustCompile(`( *)mtu: 9000`).ReplaceAllString(own, "$0\n${1}addresses: [10.0.0.3/24]")), onC)

	san := "san:\r\n  - name: array\r\n    portals: [192.0.2.1:1]\r\n    target: iqn.2026-01.org.example:disks\r\n    user: ringo\r\n    secret: twelve-letters\r\n"
	refused(t, "line 3: san: array: portals: on node a", "cluster", "apply", "-f", write(t, strings.Replace(san, ":1]", ":x]", 1)))
	ok(t, "cluster", "apply", "-f", write(t, "\ufeff"+ok(t, "cluster", "export")+san))
	exported := ok(t, "cluster", "export")
	require.NotContains(t, exported, "twelve")
	ok(t, "cluster", "apply", "-f", write(t, strings.Replace(exported, "9000", "8000", 1)))
	require.Eventually(t, has(onC, "mtu: 8000"), time.Minute, 20*time.Millisecond)
	require.True(t, has(onC, "10.0.0.3/24")())
	require.Equal(t, "twelve-letters", c.Node.Config.Bundle().SANs[0].Secret)
	ok(t, "cluster", "apply", "-f", write(t, strings.Replace(ok(t, "cluster", "export"), "(hidden)", "other-letters", 1)))
	require.Equal(t, "other-letters", a.Node.Config.Bundle().SANs[0].Secret)

	ok(t, "vm", "create", "-f", write(t, "{name: web, memory: 8M, kernel: talk, nics: [{network: store}]}"), onB)
	refused(t, "node b: networks: store cannot be deleted, because the VM web uses it", "net", "delete", "store")
	ok(t, "vm", "protect", "web", onB)
	refused(t, "the VM web uses it", "net", "delete", "store", onB)
	ok(t, "san", "remove", "array")
	require.Eventually(t, func() bool { return !has(onC, "array")() }, time.Minute, 20*time.Millisecond)
}

func TestSetAndDetach(t *testing.T) {
	i := servertest.Install(t)
	i.Customize = func(h *node.Host) {
		h.Disks = append(h.Disks, nodetest.NewMachine(t, 8<<20).Host.Disks[0])
		h.Disks[1].Name = "sdx"
	}
	a := i.AddMember("a")
	useKeyFolder(t, i.Keys)
	t.Setenv("RINGO_NODE", "a="+a.Address)
	ok(t, "cluster", "create", "office")
	ok(t, "net", "create", "store", "--address", "a=10.0.0.1/24", "--gateway", "a=10.0.0.254")
	ok(t, "net", "set", "store", "--address", "a=10.1.0.1/24", "--gateway", "", "--mtu", "9000")
	ok(t, "net", "set", "lan", "--mtu", "1400") // the node's own
	refused(t, "--mtu: ", "net", "set", "lan", "--mtu", "9")
	refused(t, "networks has no wan", "net", "set", "wan", "--mtu", "1400")
	refused(t, "the VM demo uses it", "net", "delete", "lan")
	all := a.Node.Networks.List()
	require.Equal(t, []any{1400, 9000, "[10.1.0.1/24]"}, []any{all[0].MTU, all[1].MTU, fmt.Sprint(all[1].Addresses())})
	ok(t, "net", "delete", "store")
	require.Len(t, a.Node.Networks.List(), 1)

	secret := write(t, "#1, or: twelve\r\n")
	ok(t, "san", "add", "array", "--portal", "192.0.2.1", "--target", "iqn.2026-01.org.example:disks")
	refused(t, "--user: ", "san", "set", "array", "--user", "ringo")
	ok(t, "san", "set", "array", "--user", "ringo", "--secret-file", secret)
	ok(t, "san", "set", "array", "--portal", "192.0.2.2,192.0.2.3")
	s := a.Node.Config.Bundle().SANs[0]
	require.Equal(t, []any{"#1, or: twelve", []string{"192.0.2.2:3260", "192.0.2.3:3260"}}, []any{s.Secret, s.Portals})
	refused(t, "--wwpn: ", "san", "add", "fabric", "--wwpn", "50:06")
	ok(t, "san", "add", "fabric", "--wwpn", "50:06:01:60:3e:a0:12:34,0000000000000010")
	require.Equal(t, []uint64{0x500601603ea01234, 0x10}, a.Node.Config.Bundle().SANs[1].WWPNs)
	ok(t, "san", "remove", "fabric")

	refused(t, "the VM demo uses it", "pool", "detach", "main")
	refused(t, "absent", "pool", "create", "fast", "--device", "absent")
	refused(t, "--sector is 512 or disk", "pool", "create", "fast", "--device", "sdx", "--sector", "520")
	ok(t, "pool", "create", "fast", "--device", "sdx", "--sector", "512")
	require.Contains(t, ok(t, "export"), "sector: 512")
	ok(t, "volume", "create", "fast/data", "1M")
	ok(t, "pool", "detach", "fast")
	require.NotContains(t, ok(t, "pool", "list"), "fast")
	require.Contains(t, ok(t, "pool", "create", "again", "--device", "sdx"), "a pool with 1 volume,")
}

func TestNodeSet(t *testing.T) {
	nut := httptest.NewServer(http.NotFoundHandler()) // the nodes connect to it
	defer nut.Close()
	i := servertest.Install(t)
	a, b := i.AddMember("a"), i.AddMember("b")
	useKeyFolder(t, i.Keys)
	t.Setenv("RINGO_NODE", "a="+a.Address)
	ok(t, "cluster", "create", "office")
	ok(t, "node", "join", a.Address, "--node=b="+b.Address)
	refused(t, "--uplink: on node b: eth7: ", "net", "create", "store", "--uplink", "b=eth7")

	ok(t, "node", "set", "--all", "--ntp", "192.0.2.1,192.0.2.2", "--syslog", "tcp://192.0.2.3", "--ups", strings.Replace(nut.URL, "http://127.0.0.1", "rack@localhost", 1), "--ups-below", "5m")
	ok(t, "node", "set", "--ntp", "", "--ups", "")
	onA, onB := a.Node.Config.Node(), b.Node.Config.Node()
	require.Equal(t, []any{0, true, "192.0.2.3:514"}, []any{len(onA.NTP), onA.UPS == nil, onA.Syslog.Address})
	require.Equal(t, []any{[]string{"192.0.2.1", "192.0.2.2"}, "rack", 5 * time.Minute}, []any{onB.NTP, onB.UPS.Name, onB.UPS.Below})
	refused(t, "--syslog: ", "node", "set", "--syslog", "ftp://log")
	refused(t, "node b is unchanged: --syslog: ", "node", "set", "--all", "--syslog", "ftp://log")
}
