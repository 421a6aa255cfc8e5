package cases

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
)

const trunkTarget = "iqn.2026-01.org.example:lio"

// nodesTrunk returns a case with three servers that are cabled in the usual
// way. Each has one LACP bond to a switch, and all its networks are VLANs on
// that bond. Even the administrator connects through the switch.
func nodesTrunk(files map[string]qt.Source, disks []string) qt.Case {
	frames := newTrunkFrames()
	return qt.Case{
		Name: "nodes-trunk", About: "iSCSI, a migration and a failover over one LACP bond to a Linux bridge, with no frame in a foreign VLAN",
		SMP: 2, Memory: "512M", Timeout: 20 * time.Minute, Exit: qt.Killed, Nodes: 3, Files: files, Args: slices.Concat(disks, qt.Resettable),
		Switch: trunkSwitch(3), Tap: frames.record,
		Config: `
node: {name: "{node}", state: nvme0n1}
networks:
  - {name: lan, uplinks: [eth0, eth1], bond: lacp, lacp-rate: fast, vlan: 10, addresses: 192.168.10.11/24, gateway: 192.168.10.1, roles: [management]}
  - {name: heartbeat, on: lan, vlan: 20, addresses: 192.168.20.11/24, roles: [heartbeat]}
  - {name: storage, on: lan, vlan: 30, mtu: 9000, addresses: 192.168.30.11/24, roles: [storage, migration]}
  - {name: guests, on: lan, vlan: 40}
pools:
  - {name: main, device: nvme1n1}
firewall-groups:
  - {name: client, in: [{allow: tcp/22}], out: [{allow: tcp/7000}]}
san:
  - {name: array, portals: ["192.168.30.1:3260", "192.168.30.1:3261"], target: "` + trunkTarget + `"}
`,
		Unlike: func(i int, s *qt.Case) { s.Config = strings.ReplaceAll(s.Config, ".11/", fmt.Sprintf(".%d/", 11+i)) },
		Manage: func(ctx context.Context, nodes []*qt.Managed) error {
			return errors.Join(useTrunk(ctx, nodes), frames.verdict())
		},
	}
}

// trunkSwitch returns the commands that configure the switch. node1 is
// connected to the bond port1, and so on.
func trunkSwitch(nodes int) (commands []string) {
	vlans := []int{managementVLAN, heartbeatVLAN, storageVLAN, guestVLAN}
	array := fmt.Sprintf("create %s 1 %d", trunkTarget, 16<<20)
	for i := range nodes {
		commands = append(commands, fmt.Sprintf("trunk port%d eth%d eth%d", i+1, 2*i+1, 2*i+2), fmt.Sprintf("forward %d 192.168.10.%d:443", 8000+i, 11+i))
		for _, vlan := range vlans {
			commands = append(commands, fmt.Sprintf("allow port%d %d", i+1, vlan))
		}
		array += fmt.Sprint(" iqn.2026-01.local.ringo:node", i+1)
	}
	for _, vlan := range vlans {
		commands = append(commands, fmt.Sprintf("address %d 192.168.%[1]d.1", vlan))
	}
	return append(commands, "echo 7000", array)
}

func useTrunk(ctx context.Context, nodes []*qt.Managed) error {
	var at *qt.Managed
	running := func(not string) (err error) {
		watched := slices.DeleteFunc(slices.Clone(nodes), func(n *qt.Managed) bool { return n.Name == not })
		if at, err = awaitRunning(ctx, watched, clusterVM, not); err != nil {
			return err
		}
		return at.AwaitOutput(ctx, clusterVM, `RINGO-STEP`)
	}
	for _, step := range []struct {
		name string
		run  func() error
	}{
		{"forming the cluster", func() error { return gatherOnTrunk(ctx, nodes) }},
		{"cluster check", func() error { return checkTrunk(ctx, nodes[0]) }},
		{"starting the VM", func() error { return beginOnTrunk(ctx, nodes[0]) }},
		{"running the VM", func() error { return running("") }},
		{"the firewall", func() error { return allowedOn(ctx, at, true) }},
		{"migration", func() (err error) {
			at, err = migrate(ctx, nodes, at, clusterVM)
			return err
		}},
		{"the guest's connection after the migration", func() error { return awaitSteps(ctx, at) }},
		{"the firewall after the migration", func() error { return allowedOn(ctx, at, false) }},
		{"power loss", func() error { return at.SetPower(false) }},
		{"failover", func() error { return running(at.Name) }},
		{"the guest's verification", func() error { return at.FinishGuest(ctx, clusterVM) }},
	} {
		if err := step.run(); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
	}
	return nil
}

// gatherOnTrunk forms a cluster of the nodes, once LACP has both links of each
// node up.
func gatherOnTrunk(ctx context.Context, nodes []*qt.Managed) error {
	for i, n := range nodes {
		err := n.AwaitAPI(ctx)
		for states := ""; err == nil && states != "active active"; time.Sleep(200 * time.Millisecond) {
			var all []v1.Network
			if all, err = n.Node().Networks(ctx); err == nil {
				states = all[0].Bond.Members[0].State + " " + all[0].Bond.Members[1].State
			}
		}
		if err == nil {
			err = n.Do(ctx, http.MethodPost, "/v1/pools/main/create", client.Any, struct{}{}, nil)
		}
		if err == nil && i == 0 {
			err = n.Do(ctx, http.MethodPost, "/v1/cluster", "", v1.NewCluster{Name: "office"}, nil)
		} else if err == nil {
			err = n.Do(ctx, http.MethodPost, "/v1/cluster/join", "", v1.JoinCluster{Member: "192.168.10.11"}, nil)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", n.Name, err)
		}
	}
	return settled(ctx, nodes)
}

// beginOnTrunk starts an HA VM that writes to the array, and keeps a connection
// open to the switch. No firewall rule admits the switch's segments, so they
// pass only through connection tracking.
func beginOnTrunk(ctx context.Context, n *qt.Managed) error {
	vm := guestOn(clusterVM, v1.DefinedDisk{SAN: "array/1"}, "travel ringo.net=192.168.40.5/24,192.168.40.1")
	vm.NICs = []v1.DefinedNIC{{Network: "guests", Firewall: []string{"client"}}}
	if _, err := n.VMs().Create(ctx, vm); err != nil {
		return err
	}
	if err := n.VMs().Protect(ctx, clusterVM, client.Any, v1.Protect{}); err != nil {
		return err
	}
	return n.Power(ctx, clusterVM, v1.ActionStart)
}

// allowedOn checks whether a rule has allowed the guest's connection on a node,
// and compares that with want. On the destination of a migration no rule has a
// hit, provided the tracked connections came with the VM.
func allowedOn(ctx context.Context, n *qt.Managed, want bool) error {
	f, err := n.Firewall().Local(ctx)
	if err != nil {
		return err
	}
	if hits := f.Groups[0].OutHits; slices.ContainsFunc(hits, func(n uint64) bool { return n > 0 }) != want {
		return fmt.Errorf("the rule has the hits %v on %s", hits, n.Name)
	}
	return nil
}

// awaitSteps waits for a few more steps of the guest. Each step proves that its
// disk and its connection work.
func awaitSteps(ctx context.Context, at *qt.Managed) error {
	for first, steps := "", 0; steps < 3; time.Sleep(300 * time.Millisecond) {
		text, err := at.FindOutput(ctx, clusterVM, `(?s).*RINGO-STEP \d+\s`)
		if err != nil {
			return err
		}
		if last := text[strings.LastIndex(text, "RINGO-STEP"):]; last != first {
			first, steps = last, steps+1
		}
	}
	return nil
}

// checkTrunk runs cluster check twice: with the switch configured correctly,
// and with two VLANs missing and one MTU too small.
func checkTrunk(ctx context.Context, n *qt.Managed) error {
	for _, round := range []struct{ commands, want []string }{
		{nil, nil},
		{[]string{"deny port2 40", "deny port2 30", "mtu port3 4000"}, []string{
			"node1: to node2 on the network storage: 192.168.30.12 does not answer ARP in VLAN 30",
			"node1: to node3 on the network storage: packets of 9000 bytes do not reach 192.168.30.13 and come back; the largest that do have 400",
			"node2: to node1 on the network storage: 192.168.30.11 does not answer ARP",
			"node2: to node3 on the network storage: 192.168.30.13 does not answer ARP",
			"node3: to node1 on the network storage: packets of 9000 bytes",
			"node3: to node2 on the network storage: 192.168.30.12 does not answer ARP",
			"node1: guests on the network guests get no frames from node2 in VLAN 40",
			"node2: guests on the network guests get no frames from node1, node3 in VLAN 40",
			"node3: guests on the network guests get no frames from node2 in VLAN 40",
			"node2: to the SAN array on the network storage: 192.168.30.1 does not answer ARP",
			"node3: to the SAN array on the network storage: packets of 9000 bytes",
		}},
		{[]string{"allow port2 40", "allow port2 30", "mtu port3 9000"}, nil},
	} {
		for _, command := range round.commands {
			if err := n.Partner.Run(command); err != nil {
				return err
			}
		}
		if err := awaitFindings(ctx, n, round.want); err != nil {
			return fmt.Errorf("after %q: %w", round.commands, err)
		}
	}
	return nil
}

// awaitFindings runs cluster check until its failures begin with the texts in
// want. It tries a few times, because a busy PC delays answers, and LACP may
// renegotiate after a change of the switch.
func awaitFindings(ctx context.Context, n *qt.Managed, want []string) error {
	var got []string
	for range 5 {
		x, err := n.Cluster().Check(ctx)
		if err != nil {
			return err
		}
		got = nil
		for _, f := range x.Findings {
			if f.State == v1.CheckFailed || f.State == v1.CheckSkipped {
				got = append(got, f.Node+": "+f.Text)
			}
		}
		if x.OK == (want == nil) && slices.EqualFunc(got, want, strings.HasPrefix) {
			return nil
		}
	}
	return fmt.Errorf("it finds:\n%s", strings.Join(got, "\n"))
}
