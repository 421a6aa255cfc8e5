package cases

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/coder/websocket"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
)

// hotAdds have Debian's kernel grow, use its memory, shrink and reset.
func hotAdds(node string, disks []string) (all []qt.Case) {
	const cmdline = "console=ttyS0 quiet panic=-1 cryptomgr.notests ringo.test=hot-add"
	for _, firmware := range []string{"", "uefi", "bios"} {
		vm := v1.Definition{Name: "web", Memory: 256 << 20, MemoryMax: 576 << 20, Firmware: firmware}
		c := qt.Case{
			Name: "hot-add", About: "Linux gets more memory, keeps it over a snapshot, gives some back, and loses the rest in a reset",
			SMP: 2, Memory: "1536M", Timeout: 8 * time.Minute, Exit: qt.Killed, Config: node, Args: disks, Files: testLinux,
		}
		if firmware == "" {
			vm.Kernel, vm.Initrd, vm.Cmdline = "vmlinuz", "initramfs", cmdline
			vm.Disks = []v1.DefinedDisk{{Volume: "main/web"}}
		} else {
			c.Name, c.About = "hot-add-"+firmware, "the same behind firmware, without the snapshot"
			c.Files = map[string]qt.Source{"cd": qt.GrubCD("linux /vmlinuz memhp_default_state=online "+cmdline+"\ninitrd /initramfs\nboot", testLinux)}
			vm.Disks = []v1.DefinedDisk{{Image: "cd"}}
		}
		c.Manage = func(ctx context.Context, nodes []*qt.Managed) error { return hotAdd(ctx, nodes[0], vm) }
		all = append(all, c)
	}
	return all
}

func hotAdd(ctx context.Context, n *qt.Managed, vm v1.Definition) error {
	await := func(pattern string) func() error {
		return func() error { return n.AwaitOutput(ctx, vm.Name, pattern) }
	}
	resize := func(size uint64) func() error {
		return func() error {
			_, err := n.VMs().ResizeMemory(ctx, vm.Name, client.Any, size)
			return err
		}
	}
	for i, step := range []func() error{
		func() error { return n.AwaitAPI(ctx) },
		func() error {
			return n.Do(ctx, http.MethodPost, "/v1/pools/main/create", client.Any, struct{}{}, nil)
		},
		func() error {
			return n.Do(ctx, http.MethodPost, "/v1/volumes", "", v1.NewVolume{Name: "main/web", Size: 1 << 20}, nil)
		},
		func() error { return n.Do(ctx, http.MethodPost, "/v1/vms", "", vm, nil) },
		func() error { return n.Power(ctx, vm.Name, v1.ActionStart) },
		await(`RINGO-HOT-ADD small`),
		resize(vm.MemoryMax),
		await(`RINGO-HOT-ADD filled`),
		func() error {
			if vm.Firmware != "" {
				return nil
			}
			return n.SnapshotAndRevert(ctx, vm.Name)
		},
		func() error { return pressEnter(ctx, n, vm.Name) },
		await(`RINGO-HOT-ADD freed`),
		resize(vm.MemoryMax - 128<<20),
		await(`RINGO-HOT-ADD shrunk`),
		func() error { return n.Power(ctx, vm.Name, v1.ActionReset) },
		await(`(?s)shrunk.*small`),
		resize(vm.MemoryMax),
		await(`(?s)shrunk.*filled`), // which needs all of the region
	} {
		if err := step(); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return nil
}

// pressEnter types an empty line on a VM's console.
func pressEnter(ctx context.Context, n *qt.Managed, vm string) error {
	c, err := n.Console(ctx, vm, 0, false)
	if err != nil {
		return err
	}
	defer c.Close(websocket.StatusNormalClosure, "")
	return c.Write(ctx, websocket.MessageBinary, []byte("\r"))
}
