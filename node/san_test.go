package node_test

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/network/ether"
	"ringo/network/stack"
	vswitch "ringo/network/switch"
	"ringo/node"
	"ringo/node/nodetest"
	"ringo/node/snapshot"
	"ringo/node/store"
	"ringo/storage/block"
	"ringo/storage/iscsi"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/iscsi/pdu"
)

const withSAN = `
node: {name: Shop_1}
networks:
  - {name: storage, addresses: 10.0.0.1/24, roles: [storage, guests]}
san:
  - name: array
    portals: 10.0.0.2
    target: iqn.2026-01.org.example:disks
    user: node1
    secret: nobody sees this
  - {name: again, portals: 10.0.0.2, target: "iqn.2026-01.org.example:disks", user: node1, secret: nobody sees this}
vms:
  - {name: web, memory: 8M, kernel: talk, disks: [{san: array/1}]}
  - {name: db, memory: 8M, kernel: talk, disks: [{san: again/1}], autostart: false}
`

// join puts a SAN on the node's network.
func join(t *testing.T, n *node.Node, target *memtarget.Target) {
	mac := ether.MAC{0x52, 0x54, 0, 0, 0, 2}
	p, err := n.Networks.List()[0].Add(vswitch.PortConfig{Name: "san", MAC: mac})
	require.NoError(t, err)
	s, err := stack.New(stack.Config{Link: p, MAC: mac, Log: t.Logf, Addresses: []netip.Prefix{netip.MustParsePrefix("10.0.0.2/24")}})
	require.NoError(t, err)
	l, err := s.Listen(3260)
	require.NoError(t, err)
	target.Serve(l)
	t.Cleanup(func() {
		target.Close()
		require.NoError(t, s.Close())
	})
}

func TestSAN(t *testing.T) {
	_, n := nodetest.Load(t, 64*mib, withSAN)
	target := &memtarget.Target{Name: "iqn.2026-01.org.example:disks", User: "node1", Secret: "nobody sees this", Unit: memtarget.NewUnit(mib)}
	join(t, n, target)
	n.Autostart()
	web, db := n.VMs.List()[0], n.VMs.List()[1]
	require.Equal(t, hv.StateRunning, web.Status().State)
	all := n.Devices()
	d := all[len(all)-1]
	require.Equal(t, "array/1", d.Name)
	require.Equal(t, "VM web", d.User)
	require.EqualValues(t, mib, d.Info.Size)
	require.Equal(t, []iscsi.Path{{Portal: "10.0.0.2:3260", State: "active"}}, d.Paths)
	require.ErrorContains(t, db.Start(), "VM db cannot have again/1, because VM web has it")
	require.Empty(t, web.Backends().DiskCounts(block.Write)[0])

	require.ErrorContains(t, n.Snapshots.Take(t.Context(), "web", "now", snapshot.Options{}), "array/1 is a LUN")

	require.NoError(t, web.Stop())
	require.Len(t, n.Devices(), len(all)-1)
	require.NoError(t, db.Start())
	require.NoError(t, db.Stop())

	require.NotContains(t, strings.Join(nodetest.Logged(n), "\n"), "nobody sees")
}

// TestSANNameWithCapitals reaches a target that compares its name exactly.
func TestSANNameWithCapitals(t *testing.T) {
	_, n := nodetest.Load(t, 64*mib, strings.ReplaceAll(withSAN, "example:disks", "example:Disks"))
	join(t, n, &memtarget.Target{Name: "iqn.2026-01.org.example:Disks", User: "node1", Secret: "nobody sees this", Unit: memtarget.NewUnit(mib)})
	web := n.VMs.List()[0]
	require.NoError(t, web.Start())
	require.NoError(t, web.Stop())
}

// TestSANComesLater has a node start a VM as soon as its unit can be had.
func TestSANComesLater(t *testing.T) {
	t.Parallel()
	config := strings.NewReplacer("example:disks", "example:disc", "again/1", "again/2", ", autostart: false", "").Replace(withSAN)
	_, n := nodetest.Load(t, 64*mib, config)
	target := &memtarget.Target{Name: "iqn.2026-01.org.example:disks", User: "node1", Secret: "nobody sees this", Unit: memtarget.NewUnit(mib)}
	join(t, n, target)
	n.Autostart()
	web := n.VMs.List()[0]
	require.Equal(t, hv.StateCreated, web.Status().State)
	log := strings.Join(nodetest.Logged(n), "\n")
	require.Contains(t, log, "vms[0].disks[0]: cannot be opened: the storage is unavailable: LUN array/1: ")
	require.Contains(t, log, "no target of this name")
	require.Contains(t, log, "VM web: starts again in 1s (until its SAN is there)")
	require.Contains(t, log, "VM db: starts again in 1s (until its SAN is there)")
	require.NotContains(t, log, "again/2", "the second VM does not try what the first has found out")
	text, version, err := n.Config.Text()
	require.NoError(t, err)
	require.NoError(t, n.Editor.Apply([]byte(strings.ReplaceAll(string(text), "example:disc", "example:disks")), version))
	for _, v := range n.VMs.List() {
		require.Eventually(t, func() bool { return v.Status().State == hv.StateRunning }, time.Minute, 10*time.Millisecond)
		require.NoError(t, v.Stop())
	}
}

// TestSecretsAreHidden changes settings as somebody who does not know the secrets.
func TestSecretsAreHidden(t *testing.T) {
	_, n := nodetest.Load(t, 64*mib, withSAN)
	text, version, err := n.Config.Text()
	require.NoError(t, err)
	require.NotContains(t, string(text), "nobody sees this")
	changed := strings.Replace(string(text), "user: node1", "user: node2", 1)
	require.NotEqual(t, string(text), changed)
	require.NoError(t, n.Editor.Apply([]byte(changed), version))
	s := n.Config.Bundle().SANs
	require.Equal(t, "node2", s[0].User)
	require.Equal(t, "nobody sees this", s[0].Secret)
	require.Equal(t, "nobody sees this", s[1].Secret)

	err = n.Editor.Apply([]byte(strings.Replace(changed, "name: again", "name: new", 1)), store.Any)
	require.ErrorContains(t, err, "san[1].secret: bad value: (hidden) is the placeholder of a hidden secret")
	_, err = n.Images.Open("./ringo.yaml")
	require.ErrorContains(t, err, "holds the node's settings")
}

// TestSANErrorOutlastsTheTimeout: a start says why the SAN has refused, not that its last attempt
// was cut short.
func TestSANErrorOutlastsTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.NewMachine(t, 64*mib)
		m.Host.DialSAN = func(ctx context.Context, _, _ string) (net.Conn, error) {
			select {
			case <-ctx.Done():
				return nil, ctx.Err()
			case <-time.After(1300 * time.Millisecond):
				return nil, errors.New("connection refused")
			}
		}
		n, err := m.NewNode(t, "san: [{name: array, portals: 10.0.0.2, target: \"iqn.2026-01.org.example:disks\"}]\n"+
			"vms: [{name: web, memory: 8M, kernel: talk, disks: [{san: array/1}]}]")
		require.NoError(t, err)
		require.ErrorContains(t, n.VMs.List()[0].Start(), "connection refused")
	})
}

// The release of the reservation finds a path that still counts as usable.
func TestStopWhenTheArrayHasJustFailed(t *testing.T) {
	_, n := nodetest.Load(t, 64*mib, withSAN)
	target := &memtarget.Target{Name: "iqn.2026-01.org.example:disks", User: "node1", Secret: "nobody sees this", Unit: memtarget.NewUnit(mib)}
	var silent atomic.Bool
	target.Misbehave = func(*pdu.Header) (f memtarget.Fault) {
		if silent.Load() {
			return memtarget.Lose
		}
		return f
	}
	join(t, n, target)
	web := n.VMs.List()[0]
	require.NoError(t, web.Start())
	silent.Store(true)
	require.NoError(t, web.Stop())
}
