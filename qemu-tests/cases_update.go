package qemutests

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"time"

	"ringo/api/client"
	"ringo/api/v1"
)

// updates replace Ringo on the disk that it starts from.
func updates() []Case {
	s := Case{
		Name: "update", About: "a new image is tried once, and stays after it has run well", SMP: 2, Memory: "512M", Timeout: 6 * time.Minute, Exit: Killed,
		Config: "node: {name: \"{node}\"}\nnetworks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]\n",
		Files:  map[string]Source{}, Updatable: true, Args: []string{"-action", "reboot=reset"}, Manage: update,
	}
	uefi := s
	uefi.Name, uefi.UEFI, uefi.Soak = "update-uefi", true, true
	return []Case{s, uefi}
}

func update(ctx context.Context, nodes []*Managed) error {
	n := nodes[0]
	name, err := fromRoot("build/ringo")
	if err != nil {
		return err
	}
	image, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	send := func() error {
		return n.Send(ctx, http.MethodPost, "/v1/node/update", bytes.NewReader(image), int64(len(image)), nil)
	}
	for i, step := range []func() error{
		func() error { return n.runs(ctx, "a") },
		send,
		func() error { return n.restart(ctx) },
		func() error { return n.runs(ctx, "b") },
		func() error { return n.restart(ctx) }, // too soon
		func() error { return n.runs(ctx, "a") },
		send,
		func() error { return n.restart(ctx) },
		func() error { return n.runs(ctx, "b") },
		func() error { return n.logs(ctx, `the new image of Ringo runs well`) },
		func() error { return n.restart(ctx) },
		func() error { return n.runs(ctx, "b") },
	} {
		if err := step(); err != nil {
			return fmt.Errorf("update, step %d: %w", i+1, err)
		}
	}
	return nil
}

// runs waits until the node answers, and looks which image it has started.
func (n *Managed) runs(ctx context.Context, slot string) error {
	if err := n.ready(ctx); err != nil {
		return err
	}
	v, err := client.Get[v1.Node](ctx, n.Client, "/v1/node")
	if err == nil && v.Slot != slot {
		err = fmt.Errorf("image %q runs, not %s", v.Slot, slot)
	}
	return err
}

// restart restarts the machine, and returns when it is another start that answers.
func (n *Managed) restart(ctx context.Context) error {
	before, err := client.Get[v1.Node](ctx, n.Client, "/v1/node")
	if err != nil {
		return err
	}
	if err := n.Do(ctx, http.MethodPost, "/v1/node/restart", before.Version, nil, nil); err != nil {
		return err
	}
	for {
		ask, cancel := context.WithTimeout(ctx, 5*time.Second)
		now, err := client.Get[v1.Node](ask, n.Client, "/v1/node")
		cancel()
		if err == nil && now.Version != before.Version {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(200 * time.Millisecond):
		}
	}
}
