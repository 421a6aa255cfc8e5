package tofutest

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
)

func TestNATNetwork(t *testing.T) {
	w, sites := threeNodes(t)
	await := func(condition func(*v1.NAT) bool) {
		t.Helper()
		require.Eventually(t, func() bool {
			all, err := sites[2].As("ann").Node().Networks(t.Context())
			return err == nil && all[len(all)-1].Name == "lab" && condition(all[len(all)-1].NAT)
		}, time.Minute, 20*time.Millisecond)
	}
	const nat, forwards = `nat = "192.168.50.0/24"`, `forwards = ["TCP/80=web", "udp/5353=192.168.50.10:53"]`
	w.configure("resource \"ringo_network\" \"lab\" {\n name = \"lab\"\n " + nat + "\n " + forwards + "\n}\n")
	w.apply("1 added, 0 changed, 0 destroyed")
	await(func(n *v1.NAT) bool { return n != nil && len(n.Forwards) == 2 })
	w.refuses("apply -auto-approve", "the node uses tcp/443", "TCP/80", "tcp/443")
	w.edit(forwards, "")
	w.apply("0 added, 1 changed, 0 destroyed")
	await(func(n *v1.NAT) bool { return n != nil && len(n.Forwards) == 0 })
	w.reimport(map[string]string{"ringo_network.lab": "lab"})
	w.edit(nat, "")
	w.apply("0 added, 1 changed, 0 destroyed")
	await(func(n *v1.NAT) bool { return n == nil })
}
