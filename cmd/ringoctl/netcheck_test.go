package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/console"
	"ringo/frontend/server/servertest"
	vswitch "ringo/network/switch"
	"ringo/node"
	"ringo/node/rollback"
	"ringo/testkit/tier"
)

func TestPingAndCheckOfOneNode(t *testing.T) {
	tier.Long(t)
	s := servertest.Install(t).WithBonds().Add(servertest.Name)
	at(t, s, "ann")
	ok(t, "net", "set", "near", "--address", "10.9.0.1/24")
	ok(t, "net", "set", "far", "--address", "10.9.0.2/24")
	require.Eventually(t, func() bool { return first(call("cluster", "check")) == exitOK }, time.Minute, 100*time.Millisecond)
	require.Regexp(t, `from +10.9.0.1\nmac +02:00:00:00:00:02\nok +10.9.0.2 answers 2 of 2 packets of 1500 bytes`, ok(t, "net", "ping", "near", "10.9.0.2", "--size", "1500", "--count", "2"))
	require.Regexp(t, `refused +10.9.0.2:80 refuses the connection\nfix `, fails(t, "net", "ping", "near", "10.9.0.2", "--port", "80"))
	refused(t, "expected 28 to 1500", "net", "ping", "near", "10.9.0.2", "--size", "9000")

	ok(t, "san", "create", "array", "--portal", "10.9.0.2", "--target", "iqn.2026-01.org.example:a")
	code, out, _ := call("cluster", "check", "-o", "json")
	var x v1.ClusterCheck
	require.NoError(t, json.Unmarshal([]byte(out), &x))
	require.Equal(t, []any{exitFailed, false, "storage"}, []any{code, x.OK, x.Findings[0].Check})

	at(t, s, "oli")
	require.Equal(t, exitForbidden, first(call("net", "ping", "near", "10.9.0.2")))
	require.Equal(t, exitForbidden, first(call("cluster", "check")))
}

// form makes a cluster of nodes, and returns a client of the first when all have their leases.
func (l *wiredLAN) form(nodes ...client.Config) *client.Client {
	ctx, c := l.t.Context(), client.New(nodes[0])
	l.t.Cleanup(c.Close)
	require.NoError(l.t, c.Cluster().Create(ctx, "office"))
	for _, config := range nodes[1:] {
		other := client.New(config)
		require.NoError(l.t, other.Cluster().Join(ctx, nodes[0].Address))
		other.Close()
	}
	require.Eventually(l.t, func() bool {
		x, err := c.Cluster().Get(ctx)
		return err == nil && !slices.ContainsFunc(x.Members, func(m v1.Member) bool { return m.Problem != "" || m.Health.NotReady || !m.Votes })
	}, time.Minute, 100*time.Millisecond)
	return c
}

// TestCheckFindsSwitchPorts: b's port lacks two VLANs, and c's port has a small MTU.
func TestCheckFindsSwitchPorts(t *testing.T) {
	tier.Long(t) // netstack does not run on a fake clock
	t.Parallel()
	l := newWiredLAN(t)
	const networks = `, {name: san, on: lan, vlan: 30, mtu: 9000, addresses: 10.0.30.ID/24, roles: [storage]}, {name: dmz, on: lan, vlan: 40, mtu: 5000}`
	whole := vswitch.PortConfig{Tagged: []uint16{30, 40}}
	ports := []*vswitch.Port{l.port(whole), l.port(whole), l.port(whole)}
	c := l.form(l.addOn("a", ports[0], networks), l.addOn("b", ports[1], networks), l.addOn("c", ports[2], networks))
	failures := func() (all []string) {
		x, err := c.Cluster().Check(t.Context())
		require.NoError(t, err)
		for _, f := range x.Findings {
			if f.State != v1.CheckPassed && f.State != v1.CheckWarning && f.Check != "processors" { // the machines are fakes
				all = append(all, f.Node+": "+f.Text)
			}
		}
		return all
	}
	require.Empty(t, failures())

	require.NoError(t, ports[1].Reconfigure(vswitch.PortConfig{Tagged: []uint16{31, 41}}))
	require.NoError(t, ports[2].Reconfigure(vswitch.PortConfig{Tagged: whole.Tagged, MTU: 4000}))
	require.Subset(t, failures(), []string{
		"a: to b on the network san: 10.0.30.2 does not answer ARP in VLAN 30",
		"a: to c on the network san: packets of 9000 bytes do not reach 10.0.30.3 and come back; the largest that do have 4000",
		"a: guests on the network dmz get no frames from b in VLAN 40",
		"a: guests on the network dmz get small frames from c, but none with 5000 bytes",
		"b: guests on the network dmz get no frames from a, c in VLAN 40",
	})
	require.Len(t, l.nodes[0].Networks.Find("dmz").Ports(), 0, "the beacons' port is gone")

	require.NoError(t, ports[1].SetUp(false))
	got := strings.Join(failures(), "\n")
	require.Contains(t, got, "b: nothing is checked on it or towards it")
	require.NotContains(t, got, "to b ")
}

// atConsole types a line at a node's console, and returns the output once it has a text.
func (l *wiredLAN) atConsole(i int, line, until string) string {
	ctx, cancel := context.WithTimeout(l.t.Context(), time.Minute)
	defer cancel()
	in, keys := io.Pipe()
	screen, out := io.Pipe()
	context.AfterFunc(ctx, func() { _, _ = keys.Close(), screen.Close() })
	go func() {
		_ = console.New(console.Config{In: in, Out: out, Node: l.nodes[i], Control: l.controls[i]}).Run(ctx)
	}()
	go fmt.Fprint(keys, line+"\r")
	var seen []byte
	for b := make([]byte, 4096); !strings.Contains(string(seen), until); {
		n, err := screen.Read(b)
		require.NoError(l.t, err, "%s", seen)
		seen = append(seen, b[:n]...)
	}
	return string(seen)
}

// TestConsoleRepairsALockOut: the cluster's allowed-sources no longer have the administrator's address.
func TestConsoleRepairsALockOut(t *testing.T) {
	tier.Long(t) // netstack does not run on a fake clock
	t.Parallel()
	l, ctx := newWiredLAN(t), t.Context()
	a := l.add("a")
	c := l.form(a, l.add("b"), l.add("c"))
	ask := func() (v1.Node, error) {
		limited, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		c.Close()
		return c.Node().Get(limited)
	}
	allows := func(n *node.Node) string { return fmt.Sprint(n.Networks.List()[0].Definition().Own.AllowedSources) }
	define := func(source string) {
		_, err := c.Settings().ApplyShared(ctx, client.Any, "networks: [{name: lan, allowed-sources: ["+source+"]}]", false)
		require.NoError(t, err)
		require.Eventually(t, func() bool {
			return !slices.ContainsFunc(l.nodes, func(n *node.Node) bool {
				n.Rollback.Reached() // by an administrator at that address
				return allows(n) != "["+source+"]" || n.Rollback.Status().State != rollback.Kept
			})
		}, time.Minute, 50*time.Millisecond)
	}
	define("10.0.0.77/32")
	_, err := ask()
	require.Error(t, err)

	l.atConsole(0, "net set lan --allowed-source 10.0.0.99", "Correct the definition with ringoctl net set")
	require.Equal(t, rollback.Kept, l.nodes[0].Rollback.Status().State, "it waits for no request")
	require.Eventually(t, func() bool { // so the node has compared it with the cluster's
		n, err := ask()
		return err == nil && strings.Contains(strings.Join(n.Health.Problems, "\n"), "the network lan was changed at the console")
	}, time.Minute, 100*time.Millisecond)
	require.Equal(t, []any{"[10.0.0.99/32]", rollback.Kept}, []any{allows(l.nodes[0]), l.nodes[0].Rollback.Status().State})

	define("10.0.0.96/28")
	require.Eventually(t, func() bool {
		n, err := ask()
		return err == nil && !strings.Contains(strings.Join(n.Health.Problems, "\n"), "console")
	}, time.Minute, 100*time.Millisecond)
}
