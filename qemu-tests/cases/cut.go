package cases

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
	"ringo/qemu-tests/tiny"
	"ringo/testkit/tier"
)

// nodesCut is two nodes that lose their power while a VM goes from one to the other.
func nodesCut(node string, disks []string) qt.Case {
	return qt.Case{
		Name: "nodes-cut", About: "power cuts while a VM goes from node to node: one of them has it", SMP: 1, Memory: "512M", Timeout: 5 * time.Minute, Exit: qt.Killed, Soak: true,
		Config: node, Files: map[string]qt.Source{"guest": {Bytes: func() []byte { return tiny.Fill(24, 0) }}},
		Args: slices.Concat(disks, qt.Resettable), Nodes: 2, Manage: cutWhileItMoves,
	}
}

// cutWhileItMoves cuts the power of one node or both at any moment of a move, again and
// again.
func cutWhileItMoves(ctx context.Context, nodes []*qt.Managed) error {
	for _, n := range nodes {
		if err := errors.Join(n.AwaitAPI(ctx), n.Do(ctx, http.MethodPost, "/v1/pools/main/create", client.Any, struct{}{}, nil)); err != nil {
			return err
		}
	}
	vm := v1.Definition{
		Name: "web", Memory: 64 << 20, VCPUs: 1, Kernel: "guest", BootProtocol: "pvh", Autostart: true,
		Disks: []v1.DefinedDisk{{Volume: "main/web"}},
	}
	here, there := nodes[0], nodes[1]
	err := errors.Join(
		here.Do(ctx, http.MethodPost, "/v1/volumes", "", v1.NewVolume{Name: "main/web", Size: 1 << 20}, nil),
		here.Do(ctx, http.MethodPost, "/v1/vms", "", vm, nil),
		here.Do(ctx, http.MethodPost, "/v1/vms/web/start", client.Any, nil, nil))
	if err != nil {
		return err
	}
	whole := time.Duration(0) // that a move takes
	if err := here.AwaitOutput(ctx, "web", "filled"); err != nil {
		return err
	}
	for round := range tier.Pick(4, 4, 13) {
		var t v1.Task
		begun := time.Now()
		if err := here.Do(ctx, http.MethodPost, "/v1/vms/web/move", client.Any, v1.Move{To: there.Address}, &t); err != nil {
			return err
		}
		var victims []*qt.Managed
		switch {
		case round == 0:
			if err := here.Wait(ctx, t.ID, nil); err != nil {
				return err
			}
			whole = time.Since(begun)
		case round%3 == 0:
			victims = []*qt.Managed{here, there}
		case round%3 == 1:
			victims = []*qt.Managed{here}
		default:
			victims = []*qt.Managed{there}
		}
		if victims != nil {
			time.Sleep(rand.N(whole * 5 / 4))
		}
		for _, n := range victims {
			if err := n.Reset(); err != nil {
				return err
			}
		}
		owner, err := ownerOf(ctx, "web", nodes)
		if err != nil {
			return fmt.Errorf("round %d: %w", round, err)
		}
		if owner == there {
			here, there = there, here
		}
	}
	return nil
}

// ownerOf waits until one node runs a VM and the other has nothing of it. Both must never
// run it.
func ownerOf(ctx context.Context, vm string, nodes []*qt.Managed) (*qt.Managed, error) {
	for {
		var has, runs []*qt.Managed
		for _, n := range nodes {
			if err := n.AwaitAPI(ctx); err != nil {
				return nil, err
			}
			all, err := client.Get[[]v1.VM](ctx, n.Client, "/v1/vms")
			if err != nil {
				continue
			}
			for _, v := range all {
				has = append(has, n)
				if v.State == v1.StateRunning {
					runs = append(runs, n)
				}
			}
		}
		switch {
		case len(runs) > 1: // or it has moved since the first was asked
			if v, err := client.Get[v1.VM](ctx, runs[0].Client, "/v1/vms/"+vm); err == nil && v.State == v1.StateRunning {
				return nil, fmt.Errorf("%s runs on both nodes", vm)
			}
		case len(runs) == 1 && len(has) == 1:
			return runs[0], nil
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("%d nodes have %s, and %d run it: %w", len(has), vm, len(runs), ctx.Err())
		case <-time.After(200 * time.Millisecond):
		}
	}
}
