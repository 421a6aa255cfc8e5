package cases

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
)

// bootsOnce has each firmware boot from the CD drive although the disk comes first.
func bootsOnce(node string, disks []string) (all []qt.Case) {
	grub := func(name string) qt.Source { return qt.GrubCD("echo RINGO-BOOT-"+name+"\nsleep 600", nil) }
	for _, firmware := range []string{"uefi", "bios"} {
		vm := v1.Definition{Name: "web", Memory: 256 << 20, Firmware: firmware, Disks: []v1.DefinedDisk{{Image: "disk"}}, CDROMs: []v1.DefinedCDROM{{Image: "cd"}}}
		all = append(all, qt.Case{
			Name: "boot-once-" + firmware, About: "a start from the CD drive or into the setup holds until the next reset",
			SMP: 2, Memory: "1G", Timeout: 8 * time.Minute, Exit: qt.Killed, Config: node, Args: disks,
			Files:  map[string]qt.Source{"disk": grub("DISK"), "cd": grub("CD")},
			Manage: func(ctx context.Context, nodes []*qt.Managed) error { return bootOnce(ctx, nodes[0], vm) },
		})
	}
	return all
}

func bootOnce(ctx context.Context, n *qt.Managed, vm v1.Definition) error {
	await := func(pattern string) func() error {
		return func() error { return n.AwaitOutput(ctx, vm.Name, "(?s)"+pattern) }
	}
	power := func(action string) func() error { return func() error { return n.Power(ctx, vm.Name, action) } }
	boot := func(from string) func() error {
		return func() error {
			_, err := n.VMs().Boot(ctx, vm.Name, client.Any, from)
			return err
		}
	}
	steps := []func() error{
		func() error { return n.AwaitAPI(ctx) },
		func() error { return n.Do(ctx, http.MethodPost, "/v1/vms", "", vm, nil) },
		boot(v1.BootCDROM), await("RINGO-BOOT-CD"), power(v1.ActionReset), await("RINGO-BOOT-DISK"),
	}
	if vm.Firmware == "uefi" {
		steps = append(steps, power(v1.ActionStop), boot(v1.BootSetup), await("Device Manager"), power(v1.ActionReset), await("Device Manager.*RINGO-BOOT-DISK"))
	}
	for i, step := range steps {
		if err := step(); err != nil {
			return fmt.Errorf("step %d: %w", i, err)
		}
	}
	return nil
}
