package cases

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
	"ringo/testkit/tier"
)

// nodesCluster is three nodes that run a VM together, whichever of them loses its power.
func nodesCluster(files map[string]qt.Source, disks []string) qt.Case {
	return qt.Case{
		Name: "nodes-cluster", About: "three nodes run a VM, and move it, and start it again when one of them loses its power or its network", SMP: 2, Memory: "512M",
		Timeout: time.Duration(tier.Pick(16, 16, 180)) * time.Minute, Exit: qt.Killed, Soak: true, Nodes: 3, LAN: true, SAN: true, Files: files, Args: slices.Concat(disks, qt.Resettable),
		Config: `
node: {name: "{node}", state: nvme0n1}
networks:
  - {name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2, roles: [management, guests, storage]}
  - {name: wire, uplinks: [eth1], addresses: 10.9.0.11/24, roles: [management, heartbeat, migration, guests]}
pools:
  - {name: main, device: nvme1n1}
san:
  - {name: array, portals: ["10.0.2.2:{san1}", "10.0.2.2:{san2}"], target: "{target}"}
`,
		Unlike: func(i int, s *qt.Case) { s.Config = strings.Replace(s.Config, wireAddress(0), wireAddress(i), 1) },
		Manage: func(ctx context.Context, nodes []*qt.Managed) error {
			if err := gather(ctx, nodes); err != nil {
				return err
			}
			if err := linked(ctx, nodes); err != nil {
				return err
			}
			if err := outlive(ctx, nodes, tier.Pick(1, 5, 200)); err != nil {
				return err
			}
			return linked(ctx, nodes)
		},
	}
}

// updatable has the nodes of a cluster start from a disk on which they can be updated.
func updatable(s qt.Case) qt.Case {
	s.Updatable = true
	s.Config = strings.NewReplacer("nvme0n1", "nvme1n1", "nvme1n1", "nvme2n1").Replace(s.Config) // they start from the first
	return s
}

// nodesUpdate has a cluster replace Ringo on its nodes while a VM works.
func nodesUpdate(files map[string]qt.Source, disks []string) qt.Case {
	s := updatable(nodesCluster(files, disks))
	s.Name, s.About = "nodes-update", "all nodes of a cluster get another image, and their VM never ends"
	s.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
		if err := gather(ctx, nodes); err != nil {
			return err
		}
		if err := begin(ctx, nodes); err != nil {
			return err
		}
		name, err := qt.FromRoot("build/ringo")
		if err != nil {
			return err
		}
		image, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		if err := nodes[0].UpdateCluster(ctx, image, func(string, ...any) {}); err != nil {
			return err
		}
		for _, n := range nodes {
			if err := n.CheckSlot(ctx, "b"); err != nil {
				return fmt.Errorf("%s: %w", n.Name, err)
			}
		}
		if err := nodes[0].AwaitVM(ctx, clusterVM); err != nil {
			return err
		}
		return nodes[0].FinishGuest(ctx, clusterVM) // it has seen no restart
	}
	return s
}

// wireAddress returns the address of node i on the network between the nodes.
func wireAddress(i int) string { return fmt.Sprintf("10.9.0.%d", 11+i) }

// gather makes a cluster of the nodes.
func gather(ctx context.Context, nodes []*qt.Managed) error {
	for i, n := range nodes {
		if err := n.AwaitAPI(ctx); err != nil {
			return err
		}
		if err := n.Do(ctx, http.MethodPost, "/v1/pools/main/create", client.Any, struct{}{}, nil); err != nil {
			return err
		}
		var err error
		if i == 0 {
			err = n.Do(ctx, http.MethodPost, "/v1/cluster", "", v1.NewCluster{Name: "office"}, nil)
		} else {
			err = n.Do(ctx, http.MethodPost, "/v1/cluster/join", "", v1.JoinCluster{Member: wireAddress(i - 1)}, nil)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", n.Name, err)
		}
	}
	return nil
}

// linked waits until each node finds each other one by its heartbeats, as all of them say.
func linked(ctx context.Context, nodes []*qt.Managed) error {
	for {
		up, want := 0, len(nodes)*len(nodes)*(len(nodes)-1)
		for _, n := range nodes {
			c, err := client.Get[v1.Cluster](ctx, n.Client, "/v1/cluster")
			if err != nil {
				return err
			}
			for _, l := range c.Links {
				if l.State == v1.LinkUp && l.Network == "wire" && l.RoundTrip > 0 {
					up++
				}
			}
		}
		if up == want {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%d of %d links are up", up, want)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// settled waits until every node hears a leader and finds that all members answer, vote and take VMs.
// A witness is a member too.
func settled(ctx context.Context, nodes []*qt.Managed) error {
	for _, n := range nodes {
		for {
			c, err := client.Get[v1.Cluster](ctx, n.Client, "/v1/cluster")
			if err != nil {
				return fmt.Errorf("%s: %w", n.Name, err)
			}
			whole := len(c.Members) >= len(nodes) && slices.ContainsFunc(c.Members, func(m v1.Member) bool { return m.Leads })
			for _, m := range c.Members {
				whole = whole && m.Votes && m.Problem == "" && !m.Away
			}
			if whole {
				break
			}
			select {
			case <-ctx.Done():
				return fmt.Errorf("%s finds the members %+v", n.Name, c.Members)
			case <-time.After(200 * time.Millisecond):
			}
		}
	}
	return nil
}

// clusterVM is the VM of the cluster.
const clusterVM = "web"

// begin has the cluster run a VM.
func begin(ctx context.Context, nodes []*qt.Managed) error {
	const path = "/v1/vms/" + clusterVM
	err := nodes[0].Do(ctx, http.MethodPost, "/v1/vms", "", guestOn(clusterVM, v1.DefinedDisk{SAN: "array/1"}, "travel-vendors"), nil)
	if err == nil {
		err = nodes[0].Do(ctx, http.MethodPost, path+"/protect", client.Any, v1.Protect{}, nil)
	}
	if err == nil {
		err = nodes[1].Do(ctx, http.MethodPost, path+"/start", client.Any, nil, nil)
	}
	return err
}

// outlive has a VM run in the cluster, and takes its node the power or the network in turn,
// so many times.
func outlive(ctx context.Context, nodes []*qt.Managed, losses int) error {
	const name = clusterVM
	err := begin(ctx, nodes)
	for i := range losses {
		var at *qt.Managed
		if err == nil {
			at, err = awaitRunning(ctx, nodes, name, "")
		}
		if err == nil {
			any := nodes[(i+2)%len(nodes)] // it shows the console wherever the VM is
			if err = any.AwaitVM(ctx, name); err == nil {
				err = any.AwaitOutput(ctx, name, `RINGO-STEP`)
			}
		}
		for range tier.Pick(1, 1, 5) {
			if err == nil {
				at, err = migrate(ctx, nodes, at, name)
			}
		}
		if err == nil {
			err = lose(ctx, nodes, at, name, i%2 == 0)
		}
		if err != nil {
			return fmt.Errorf("loss %d: %w", i+1, err)
		}
	}
	if err != nil {
		return err
	}
	if err := nodes[0].AwaitVM(ctx, name); err != nil {
		return err
	}
	return nodes[0].FinishGuest(ctx, name)
}

// migrate moves the VM to the next node, and has it work there.
func migrate(ctx context.Context, nodes []*qt.Managed, at *qt.Managed, vm string) (*qt.Managed, error) {
	to := nodes[(at.Number+1)%len(nodes)]
	return to, migrateTo(ctx, at, to, vm)
}

// migrateTo moves the VM to a node, and has it work there.
func migrateTo(ctx context.Context, at, to *qt.Managed, vm string) error {
	if err := to.AwaitAPI(ctx); err != nil {
		return err
	}
	var t v1.Task
	err := at.Do(ctx, http.MethodPost, "/v1/vms/"+vm+"/move", client.Any, v1.Move{To: to.Name, Downtime: emulatedDowntime}, &t)
	if err == nil {
		err = at.Wait(ctx, t.ID, nil)
	}
	if err == nil {
		err = to.AwaitVM(ctx, vm)
	}
	if err == nil {
		err = to.AwaitOutput(ctx, vm, `RINGO-STEP`)
	}
	if err != nil {
		return fmt.Errorf("from %s to %s: %w", at.Name, to.Name, err)
	}
	return nil
}

// lose takes a node its power, or its network, until its VM runs on another one.
func lose(ctx context.Context, nodes []*qt.Managed, at *qt.Managed, vm string, power bool) error {
	watched := nodes // an isolated node still answers its administrator
	if power {
		if err := at.SetPower(false); err != nil {
			return err
		}
		watched = slices.DeleteFunc(slices.Clone(nodes), func(n *qt.Managed) bool { return n == at })
	} else {
		at.LAN.Pull(at.Number, true)
	}
	next, err := awaitRunning(ctx, watched, vm, at.Name)
	if err == nil && !power {
		err = apart(ctx, at, next, vm)
	}
	at.LAN.Pull(at.Number, false)
	if power {
		err = errors.Join(err, at.SetPower(true))
	}
	if err == nil {
		err = at.AwaitAPI(ctx)
	}
	return err
}

// logged is how long a busy node may take to tell what has happened.
const logged = time.Second

// apart checks that an isolated node has paused a VM before another one started it.
func apart(ctx context.Context, last, next *qt.Managed, vm string) error {
	lastClock, err := clockOffset(ctx, last)
	if err != nil {
		return err
	}
	v, err := client.Get[v1.VM](ctx, next.Client, "/v1/vms/"+vm)
	if err != nil {
		return err
	}
	started := time.Now().Add(-time.Duration(v.Uptime * float64(time.Second))) // or a little later
	log, err := client.Get[[]v1.LogEntry](ctx, last.Client, "/v1/log?level=warn")
	if err != nil {
		return err
	}
	for _, e := range slices.Backward(log) {
		if !strings.Contains(e.Text, "run-until deadline") {
			continue
		}
		paused := e.Time.Add(lastClock)
		if paused.After(started.Add(logged)) {
			return fmt.Errorf("%s has paused %s %v after %s started it", last.Name, vm, paused.Sub(started), next.Name)
		}
		return nil
	}
	return fmt.Errorf("%s has not paused %s", last.Name, vm)
}

// clockOffset returns how far this machine's clock is ahead of the node's.
func clockOffset(ctx context.Context, n *qt.Managed) (ahead time.Duration, err error) {
	least := time.Hour
	for range 5 {
		asked := time.Now()
		v, err := client.Get[v1.Node](ctx, n.Client, "/v1/node")
		if err != nil {
			return 0, err
		}
		if took := time.Since(asked); took < least {
			least, ahead = took, asked.Add(took/2).Sub(v.Time)
		}
	}
	return ahead, nil
}

// has reports whether a VM runs on the node itself.
func has(ctx context.Context, n *qt.Managed, vm string) bool {
	all, err := client.Get[[]v1.VM](ctx, n.Client, "/v1/vms")
	return err == nil && slices.ContainsFunc(all, func(v v1.VM) bool { return v.Name == vm && v.State == v1.StateRunning })
}

// awaitRunning waits until a VM runs on another node than the one of a name. It is an error
// if two of the nodes run it.
func awaitRunning(ctx context.Context, nodes []*qt.Managed, vm, not string) (*qt.Managed, error) {
	for {
		var runs []*qt.Managed
		for _, n := range nodes {
			if has(ctx, n, vm) {
				runs = append(runs, n)
			}
		}
		if len(runs) > 1 {
			time.Sleep(logged) // one may have paused it and not said so yet
			if has(ctx, runs[0], vm) && has(ctx, runs[1], vm) {
				return nil, fmt.Errorf("%s runs on %s and %s", vm, runs[0].Name, runs[1].Name)
			}
			continue
		}
		if len(runs) == 1 && runs[0].Name != not {
			return runs[0], nil
		}
		select {
		case <-ctx.Done():
			return nil, errors.Join(ctx.Err(), fmt.Errorf("%s runs nowhere", vm))
		case <-time.After(200 * time.Millisecond):
		}
	}
}
