package network

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
)

func TestARenameEndsNoConnection(t *testing.T) {
	t.Parallel()
	n := newNATNode(t, natConfig)
	web, server, db := n.start(0), n.start(1, serverAddress), n.start(2)
	n.listen(web, 22)
	n.listen(db, 5432)
	n.listen(server, 80)
	out, _ := n.connect(web, "192.0.2.9:80")
	in, _ := n.connect(server, "192.0.2.5:2222")
	own, err := n.Dial(t.Context(), bundle.RoleManagement, "tcp", "192.0.2.9:80")
	greeted(t, own, err)
	lan, lab, group := byName(n.List(), "lan"), n.status(), n.port(&n.bundle.VMs[0], 0).Group()

	renamed := strings.NewReplacer("name: lab", "name: test, former-names: [lab]", "name: lan", "name: office, former-names: [lan]", "via: lan", "via: office")
	n.apply(renamed.Replace(natConfig))
	requireEcho(t, out, 1000)
	requireEcho(t, in, 1000)
	requireEcho(t, own, 1000)
	n.connect(web, "db.test.internal:5432")
	n.connect(web, "db.lab.internal:5432")
	require.Equal(t, lab.Leases, n.status().Leases)
	require.Equal(t, group, n.port(&n.bundle.VMs[0], 0).Group(), "a change of the group takes the link down for a moment")
	require.Equal(t, []string{"db", "web"}, byName(n.List(), "test").Users())
	require.Equal(t, lan.own.mac, newNATNode(t, renamed.Replace(natConfig)).List()[0].own.mac, "also after a restart")

	// The old name is given to another network.
	reused := strings.NewReplacer(", former-names: [lab]", "", "network: lab", "network: test", "vms:", "  - {name: lab}\nvms:")
	n.apply(reused.Replace(renamed.Replace(natConfig)))
	require.Equal(t, []string{"db", "web"}, byName(n.List(), "test").Users())
	require.Empty(t, byName(n.List(), "lab").Users())
}
