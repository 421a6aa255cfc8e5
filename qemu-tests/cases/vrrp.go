package cases

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/network/ether"
	qt "ringo/qemu-tests"
)

// nodesVRRP has a pair of routers with keepalived: fw1 with virtio and the higher priority, fw2 with e1000e.
func nodesVRRP() qt.Case {
	return qt.Case{
		Name: "nodes-vrrp", About: "two guests with keepalived share a virtual MAC address in a tagged VLAN, through link failures and migrations",
		SMP: 2, Memory: "1G", Timeout: 20 * time.Minute, Exit: qt.Killed, Nodes: 2, LAN: true, Args: nodeDisks(),
		Config: `
node: {name: "{node}", state: nvme0n1}
networks:
  - {name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}
  - {name: wire, uplinks: [eth1], addresses: 10.9.0.11/24, roles: [migration, guests]}
`,
		Files:  map[string]qt.Source{"vmlinuz": system("boot/vmlinuz-*"), "initramfs": routerInitramfs()},
		Unlike: func(i int, s *qt.Case) { s.Config = strings.Replace(s.Config, wireAddress(0), wireAddress(i), 1) },
		Manage: failOverByVRRP,
	}
}

func failOverByVRRP(all context.Context, nodes []*qt.Managed) error {
	host, err := nodes[0].LAN.AddHost("client", ether.MAC{2, 0, 0, 9, 0, 2}, routerVLAN, netip.MustParsePrefix("10.10.0.100/24"))
	if err != nil {
		return err
	}
	defer host.Close()
	user := &routerClient{host: host}
	defer user.close()
	fw1, fw2 := &router{name: "fw1", node: nodes[0]}, &router{name: "fw2", node: nodes[1]}
	type action = func(context.Context) error
	for _, step := range []struct {
		about   string
		actions []action
	}{
		{"both start", []action{fw1.start(1, "virtio", 200), fw2.start(2, "e1000e", 100)}},
		{"without a trunk neither hears the other", []action{
			fw1.is("MASTER"), fw2.is("MASTER"), fw1.drops("vlan-not-allowed"), fw2.drops("vlan-not-allowed"),
		}},
		{"with a trunk the virtual MAC address is refused", []action{
			fw1.set("trunk", fmt.Sprint(routerVLAN)), fw2.set("trunk", "1-4094"), fw1.drops("mac-not-allowed"), fw2.drops("mac-not-allowed"),
			fw2.is("MASTER"), fw1.logs(`the last from ` + routerMAC + `; nics\[0\]\.extra-macs allows`),
		}},
		{"with extra-macs they elect fw1", []action{
			fw1.set("extra-macs", routerMAC), fw2.set("extra-macs", routerMAC), fw2.is("BACKUP"), user.reaches(fw1),
		}},
		{"fw2 takes over on the other node", []action{fw1.set("disconnected", "true"), fw1.is("FAULT"), user.reaches(fw2)}},
		{"fw1 takes the address back", []action{fw1.set("disconnected", "false"), fw2.is("BACKUP"), user.reaches(fw1)}},
		{"fw1 migrates to fw2's node with an open connection", []action{fw1.migrate(nodes[1]), fw2.is("BACKUP"), user.echoes}},
		{"only a promiscuous fw2 sees that connection", []action{
			fw2.sees(user.echoes, false), fw2.set("promiscuous", "true"), fw2.sees(user.echoes, true), fw2.set("promiscuous", "false"),
		}},
		{"fw2 takes over on the same node", []action{fw1.set("disconnected", "true"), fw1.is("FAULT"), user.reaches(fw2)}},
		{"fw1 stays disconnected through a migration", []action{fw1.migrate(nodes[0]), fw1.is("FAULT"), user.echoes}},
		{"the e1000e loses its link", []action{
			fw2.set("disconnected", "true"), fw2.is("FAULT"), fw1.set("disconnected", "false"), user.reaches(fw1),
			fw2.set("disconnected", "false"), fw2.is("BACKUP"),
		}},
	} {
		for i, act := range step.actions {
			ctx, cancel := context.WithTimeout(all, 4*time.Minute)
			err := act(ctx)
			cancel()
			if err != nil {
				return fmt.Errorf("%s: action %d: %w", step.about, i+1, err)
			}
		}
	}
	return nil
}

// router is a VM of routerInit. Its methods return the actions of a step.
type router struct {
	name  string
	node  *qt.Managed
	asked int
}

func (r *router) start(number int, model string, priority int) func(context.Context) error {
	d := v1.Definition{
		Name: r.name, Memory: 224 << 20, Kernel: "vmlinuz", Initrd: "initramfs",
		Cmdline: fmt.Sprintf("console=ttyS0 quiet panic=-1 cryptomgr.notests NAME=%s HOST=%d PRIORITY=%d", r.name, number, priority),
		NICs:    []v1.DefinedNIC{{Network: "wire", Model: model, MAC: fmt.Sprintf("02:00:00:0a:00:%02x", number)}},
	}
	return func(ctx context.Context) error {
		if err := r.node.AwaitAPI(ctx); err != nil {
			return err
		}
		if _, err := r.node.VMs().Create(ctx, d); err != nil {
			return err
		}
		if err := r.node.Power(ctx, r.name, v1.ActionStart); err != nil {
			return err
		}
		return r.node.AwaitOutput(ctx, r.name, "RINGO-ROUTER ready")
	}
}

// set changes a key of the NIC, which must apply at once.
func (r *router) set(key, value string) func(context.Context) error {
	return func(ctx context.Context) error {
		d, err := r.node.VMs().Patch(ctx, r.name, client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: "nics[0]." + key, Value: value}}})
		if err == nil && d.Pending {
			err = fmt.Errorf("%s of %s waits for a restart", key, r.name)
		}
		return err
	}
}

func (r *router) migrate(to *qt.Managed) func(context.Context) error {
	return func(ctx context.Context) error {
		from := r.node
		r.node = to
		return from.RunTask(ctx, "/v1/vms/"+r.name+"/move", v1.Move{To: wireAddress(to.Number), Downtime: emulatedDowntime})
	}
}

// is waits for a state of keepalived.
func (r *router) is(want string) func(context.Context) error {
	return func(ctx context.Context) error {
		return retry(ctx, func() error {
			state, _, err := r.status(ctx)
			if err == nil && state != want {
				err = fmt.Errorf("%s is %s, not %s", r.name, state, want)
			}
			return err
		})
	}
}

// drops waits until the NIC has dropped a frame for a reason.
func (r *router) drops(want string) func(context.Context) error {
	return func(ctx context.Context) error {
		return retry(ctx, func() error {
			v, err := r.node.VMs().Details(ctx, r.name)
			if err != nil {
				return err
			}
			var reasons []string
			for reason := range v.NICs[0].Drops.All() {
				reasons = append(reasons, reason)
			}
			if !slices.Contains(reasons, want) {
				return fmt.Errorf("%s has drops for %q, and none for %s", r.name, reasons, want)
			}
			return nil
		})
	}
}

func (r *router) logs(pattern string) func(context.Context) error {
	return func(ctx context.Context) error { return r.node.AwaitLog(ctx, pattern) }
}

// sees checks whether the guest receives the traffic of routerClient.echoes with another router.
func (r *router) sees(traffic func(context.Context) error, want bool) func(context.Context) error {
	return func(ctx context.Context) error {
		_, before, errBefore := r.status(ctx)
		errTraffic := traffic(ctx)
		_, after, errAfter := r.status(ctx)
		if err := errors.Join(errBefore, errTraffic, errAfter); err != nil {
			return err
		}
		if got := after - before; (got > echoBytes/2) != want {
			return fmt.Errorf("%s has received %d bytes while another router echoed %d", r.name, got, echoBytes)
		}
		return nil
	}
}

// retryLimit is how long one step may go on failing. A case's own limit can be hours.
const retryLimit = 5 * time.Minute

// retry calls f until it succeeds. When the context or retryLimit ends, it returns the last two errors,
// since the very last may only say that the context has ended.
func retry(ctx context.Context, f func() error) error {
	ctx, cancel := context.WithTimeout(ctx, retryLimit)
	defer cancel()
	for last := error(nil); ; time.Sleep(500 * time.Millisecond) {
		err := f()
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return errors.Join(last, err)
		}
		last = err
	}
}
