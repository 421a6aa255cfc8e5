package cases

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "ringo/api/v1"

	qt "ringo/qemu-tests"
)

// nodeBonds has two bonds whose partner is Linux: one is set to LACP, and one is not. The active
// uplink of the second is eth4, to which Linux's static bond hashes its ARP requests.
func nodeBonds() qt.Case {
	return qt.Case{
		Name: "bonds", About: "LACP with Linux's bonding driver, and the warnings of bonds that do not fit their switch ports",
		SMP: 1, Memory: "512M", Timeout: 10 * time.Minute, Exit: qt.Killed, PartnerCables: 4, Manage: useBonds,
		Config: `
node: {name: "{node}"}
networks:
  - {name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}
  - {name: bonded, uplinks: [eth1, eth2], bond: lacp, lacp-rate: fast, addresses: 192.168.1.2/24}
  - {name: plain, uplinks: [eth4, eth3], addresses: 192.168.2.2/24}
`,
	}
}

func useBonds(ctx context.Context, nodes []*qt.Managed) error {
	n, linux := nodes[0], nodes[0].Partner
	type step = func() error
	run := func(command string) step { return func() error { return linux.Run(command) } }
	tell := func(command string) step { return func() error { return n.Tell(command) } }
	silence := func(on bool) step {
		return func() error {
			linux.Cables[1].Silent.Store(on)
			return nil
		}
	}
	await := func(states string) step { return func() error { return awaitBond(ctx, n, states) } }
	warns := func(text string) step { return func() error { return awaitProblem(ctx, n, text, nil) } }
	carry := func(members ...bool) step { return func() error { return carriesOn(ctx, n, members) } }
	for i, f := range []step{
		func() error { return n.AwaitAPI(ctx) },
		run("create bond0 active-backup 192.168.1.1 eth0 eth1"),
		await("active no-partner"), carry(true, false), warns("bonded has no LACP partner"),

		run("create bond0 802.3ad 192.168.1.1 eth0 eth1"),
		await("active active"), carry(true, true),

		tell("set_link nic0 off"), run("down eth0"),
		await("down active"), carry(false, true), warns("bonded does not use eth1: it has no link"),
		tell("set_link nic0 on"), run("up eth0"),
		await("active active"), carry(true, true),

		silence(true),
		await("active no-partner"), warns("bonded does not use eth2: it has a link, but no LACPDUs arrive"), carry(true, false),
		silence(false),
		await("active active"), carry(true, true), warns(""),

		run("create bond1 balance-xor 192.168.2.1 eth2 eth3"),
		func() error {
			return awaitProblem(ctx, n, "plain loses frames that arrive on the standby uplink eth3", func() {
				_ = linux.Run("connect 192.168.2.2:443 16 2s") // half of them fail
			})
		},
		run("create bond1 802.3ad 192.168.2.1 eth2 eth3"),
		warns("plain gets LACPDUs on eth4, eth3 but is not set to LACP"),
		func() error { return n.AwaitLog(ctx, "^network plain gets LACPDUs .* set bond: lacp") },
	} {
		if err := f(); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return nil
}

// members returns the members of the bond of the network "bonded".
func members(ctx context.Context, n *qt.Managed) ([]v1.BondMember, error) {
	all, err := n.Node().Networks(ctx)
	if err != nil {
		return nil, err
	}
	return all[1].Bond.Members, nil
}

// awaitBond waits until the members have these states.
func awaitBond(ctx context.Context, n *qt.Managed, want string) error {
	for got := ""; got != want; time.Sleep(200 * time.Millisecond) {
		m, err := members(ctx, n)
		if err != nil {
			return fmt.Errorf("the members are %q, not %q: %w", got, want, err)
		}
		got = m[0].State + " " + m[1].State
	}
	return nil
}

// awaitProblem waits until a problem contains a text; for "", until there is none. meanwhile may be nil.
func awaitProblem(ctx context.Context, n *qt.Managed, want string, meanwhile func()) error {
	for got := []string(nil); ; time.Sleep(500 * time.Millisecond) {
		node, err := n.Node().Get(ctx)
		if err != nil {
			return fmt.Errorf("the problems are %q, not %q: %w", got, want, err)
		}
		got = node.Health.Problems
		if want == "" && len(got) == 0 || want != "" && slices.ContainsFunc(got, func(p string) bool { return strings.Contains(p, want) }) {
			return nil
		}
		if meanwhile != nil {
			meanwhile()
		}
	}
}

// carriesOn has Linux make many connections to the node. All must work, and use these members and
// no others, in both directions.
func carriesOn(ctx context.Context, n *qt.Managed, used []bool) error {
	before, err := members(ctx, n)
	if err != nil {
		return err
	}
	if err := n.Partner.Run("connect 192.168.1.2:443 48 2m"); err != nil {
		return err
	}
	after, err := members(ctx, n)
	if err != nil {
		return err
	}
	const least = 10 // frames; more than ARP and neighbour discovery make
	for i, m := range after {
		sent, received := m.Traffic.Sent-before[i].Traffic.Sent, m.Traffic.Received-before[i].Traffic.Received
		if used[i] && min(sent, received) < least || !used[i] && max(sent, received) > 0 {
			return fmt.Errorf("%s has sent %d frames and received %d; in use should be %v", m.NIC, sent, received, used)
		}
	}
	return nil
}
