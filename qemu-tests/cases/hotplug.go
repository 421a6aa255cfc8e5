package cases

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
)

// hotPlugs have Debian's kernel take and give up devices, with Debian's qemu-guest-agent.
func hotPlugs(node string, disks []string) (all []qt.Case) {
	const cmdline = "console=ttyS0 quiet panic=-1 cryptomgr.notests ringo.test=hot-plug"
	files := map[string]qt.Source{"vmlinuz": {Build: "cache/vmlinuz-cloud"}, "initramfs": {Build: "cache/initramfs-agent.cpio"}}
	for _, firmware := range []string{"", "uefi", "bios"} {
		vm := v1.Definition{Name: "web", Memory: 256 << 20, VCPUsMax: 2, Agent: true, Firmware: firmware}
		c := qt.Case{
			Name: "hot-plug", About: "Linux gets disks, a NIC and a vCPU and gives up a disk; its agent reports, freezes, sets the clock and shuts down",
			SMP: 2, Memory: "1536M", Timeout: 8 * time.Minute, Exit: qt.Killed, Config: node, Args: disks, Files: files,
		}
		if firmware == "" {
			vm.Kernel, vm.Initrd, vm.Cmdline = "vmlinuz", "initramfs", cmdline
		} else {
			c.Name, c.About = "hot-plug-"+firmware, "the same behind firmware"
			c.Files = map[string]qt.Source{"cd": qt.GrubCD("linux /vmlinuz "+cmdline+"\ninitrd /initramfs\nboot", files)}
			vm.Disks = []v1.DefinedDisk{{Image: "cd", ReadOnly: true}}
		}
		c.Manage = func(ctx context.Context, nodes []*qt.Managed) error { return hotPlug(ctx, nodes[0], vm) }
		all = append(all, c)
	}
	return all
}

func hotPlug(all context.Context, n *qt.Managed, vm v1.Definition) error {
	var ctx context.Context // of the step
	await := func(pattern string) func() error {
		return func() error { return n.AwaitOutput(ctx, vm.Name, pattern) }
	}
	until := func(wanted func(v1.VM) bool) func() error {
		return func() error {
			for ; ; time.Sleep(time.Second) {
				if v, err := n.VMs().Get(ctx, vm.Name); err != nil || wanted(v) {
					return err
				}
			}
		}
	}
	grown := func(disks ...v1.DefinedDisk) func() error {
		d := vm
		d.VCPUs, d.Disks, d.NICs = 2, slices.Concat(vm.Disks, disks), []v1.DefinedNIC{{Network: "lan"}}
		return func() error { return n.Do(ctx, http.MethodPut, "/v1/vms/"+vm.Name, client.Any, d, nil) }
	}
	data := v1.DefinedDisk{Volume: "main/data", Serial: "data"}
	for i, step := range []func() error{
		func() error { return n.AwaitAPI(ctx) },
		func() error {
			return n.Do(ctx, http.MethodPost, "/v1/pools/main/create", client.Any, struct{}{}, nil)
		},
		func() error {
			return n.Do(ctx, http.MethodPost, "/v1/volumes", "", v1.NewVolume{Name: data.Volume, Size: 1 << 20}, nil)
		},
		func() error { return n.Do(ctx, http.MethodPost, "/v1/vms", "", vm, nil) },
		func() error { return n.Power(ctx, vm.Name, v1.ActionStart) },
		await(`RINGO-HOT-PLUG booted`),
		grown(v1.DefinedDisk{RAM: 1 << 20, Serial: "spare"}, data),
		await(`RINGO-HOT-PLUG using \S+ cpus=2`),
		until(func(v v1.VM) bool { return slices.Contains(v.Addresses, "192.0.2.7") }),
		grown(data),
		await(`RINGO-HOT-PLUG removed`),
		until(func(v v1.VM) bool { return v.Next == nil }),
		func() error { return n.SnapshotAndRevert(ctx, vm.Name) },
		func() error { return volumeHolds(ctx, n, data.Volume+"@grown", "written before the freeze") },
		await(`RINGO-HOT-PLUG thawed \S+ cpus=2`), // and its clock was set
		func() error { return n.Power(ctx, vm.Name, v1.ActionReset) },
		await(`RINGO-HOT-PLUG booted \S+ cpus=2`),
		func() error { return n.Power(ctx, vm.Name, v1.ActionShutdown) }, // nothing in it heeds the power button
		until(func(v v1.VM) bool { return v.State == v1.StateStopped }),
	} {
		var cancel func()
		ctx, cancel = context.WithTimeout(all, 2*time.Minute)
		err := step()
		cancel()
		if err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return nil
}

func volumeHolds(ctx context.Context, n *qt.Managed, volume, text string) error {
	var content bytes.Buffer
	if err := n.Download(ctx, volume, &content, func(_, _ uint64) {}); err != nil {
		return err
	}
	if !bytes.Contains(content.Bytes(), []byte(text)) {
		return fmt.Errorf("the volume %s lacks %q", volume, text)
	}
	return nil
}
