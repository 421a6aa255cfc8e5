package cases

import (
	"context"
	"fmt"
	"time"

	qt "ringo/qemu-tests"
)

// updates replace Ringo on the disk that it starts from.
func updates() []qt.Case {
	s := qt.Case{
		Name: "update", About: "a new image is tried once, and stays after it has run well", SMP: 2, Memory: "512M", Timeout: 6 * time.Minute, Exit: qt.Killed,
		Config: "node: {name: \"{node}\"}\nnetworks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]\n",
		Files:  map[string]qt.Source{}, Updatable: true, Args: []string{"-action", "reboot=reset"},
		Manage: func(ctx context.Context, nodes []*qt.Managed) error { return update(ctx, nodes[0]) },
	}
	uefi := s
	uefi.Name, uefi.UEFI, uefi.Soak = "update-uefi", true, true
	stick := s
	stick.Name, stick.About, stick.Stick = "update-stick", "the same on a USB stick", true
	return []qt.Case{s, uefi, stick}
}

func update(ctx context.Context, n *qt.Managed) error {
	send := func() error { return n.SendImage(ctx, "ringo") }
	for i, step := range []func() error{
		func() error { return n.CheckSlot(ctx, "a") },
		send,
		func() error { return n.Restart(ctx) },
		func() error { return n.CheckSlot(ctx, "b") },
		send, // replaces the image on trial
		func() error { return n.Restart(ctx) },
		func() error { return n.CheckSlot(ctx, "b") },
		func() error { return n.Restart(ctx) }, // too soon
		func() error { return n.CheckSlot(ctx, "a") },
		send,
		func() error { return n.Restart(ctx) },
		func() error { return n.CheckSlot(ctx, "b") },
		func() error { return n.AwaitLog(ctx, `the new image of Ringo runs well`) },
		func() error { return n.Restart(ctx) },
		func() error { return n.CheckSlot(ctx, "b") },
	} {
		if err := step(); err != nil {
			return fmt.Errorf("update, step %d: %w", i+1, err)
		}
	}
	return nil
}
