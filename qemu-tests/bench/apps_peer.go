package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/apps"
	"ringo/qemu-tests/peer"
)

// peerTries is the most attempts to finish a run of the peer, whose guests can
// hang in the emulator.
const peerTries = 3

// peerApps returns the costs of the loads that finished, the number of runs, and why runs did not finish.
//
// Polling of halted vCPUs and of the I/O thread is off. On one CPU it saves no exit, and would count as work.
func (l *lab) peerApps(ctx context.Context, s appSetup) (map[apps.Load]appCost, int, error) {
	folder, err := os.MkdirTemp("", "bench")
	if err != nil {
		return nil, 0, err
	}
	defer os.RemoveAll(folder)
	image := filepath.Join(folder, "qcow2")
	files, err := l.peerAppFiles(s)
	if err == nil {
		err = errors.Join(l.writePeer(ctx, s.peerJobs(), files), makeQcow2(ctx, image))
	}
	if err != nil {
		return nil, 0, err
	}
	all := map[apps.Load]appCost{}
	for i := range peerTries {
		run := s.machine(fmt.Sprint("-peer-", i+1), "format=raw,file="+image)
		run.Kernel, run.Initrd, run.Script = kernelFile, peerInitrd, qemutests.Expect(peer.Done)
		run.Append = guestCmdline + " mitigations=off tsc=reliable cryptomgr.notests"
		console, failure := l.run(ctx, run)
		maps.Copy(all, s.costs(apps.Samples(console)))
		if len(all) == len(s.loads) {
			return all, i + 1, err
		}
		err = errors.Join(err, cmp.Or(failure, fmt.Errorf("%w: see %s", ErrSilent, l.console(run.Name))))
	}
	return all, peerTries, err
}

// makeQcow2 writes the content of a disk that holds an empty qcow2 image, without a file system.
func makeQcow2(ctx context.Context, file string) error {
	if out, err := exec.CommandContext(ctx, "qemu-img", "create", "-f", "qcow2", file, fmt.Sprint(appDiskBytes)).CombinedOutput(); err != nil {
		return fmt.Errorf("qemu-img: %w: %s", err, out)
	}
	return os.Truncate(file, 2*appDiskBytes)
}

func (l *lab) peerAppFiles(s appSetup) (files map[string][]byte, err error) {
	sources := map[string]string{"vmlinuz": kernelFile, "initrd": s.initrd(), "bin/busybox": "cache/apps/bin/busybox"}
	for _, name := range peer.NetworkModules {
		sources["modules/"+name+".ko"] = "cache/vhost/" + name + ".ko"
	}
	files = map[string][]byte{}
	for name, source := range sources {
		if files[name], err = os.ReadFile(filepath.Join(l.Build, source)); err != nil {
			return nil, fmt.Errorf("%w (scripts/install.sh apps installs it)", err)
		}
	}
	return files, nil
}

func (s appSetup) peerJobs() []peer.Job {
	shell := func(script string) peer.Job {
		return peer.Job{Name: "setup", Command: []string{"/bin/busybox", "sh", "-ec", "echo 0 >/sys/module/kvm/parameters/halt_poll_ns; " + script}}
	}
	vm := func(role, devices string) peer.Job {
		args := append(strings.Fields(devices), "-m", appMemory, "-kernel", "/vmlinuz", "-initrd", "/initrd", "-append", s.cmdline(role, "vda"))
		return peer.Job{Name: role, Args: args, Detached: role == apps.Server, Sampled: role != apps.Server}
	}
	if s.hasDisk() {
		return []peer.Job{
			shell("until [ -b /dev/nvme0n1 ]; do sleep 1; done"),
			vm(apps.Both, "-object iothread,id=io,poll-max-ns=0 -drive if=none,id=d,file=/dev/nvme0n1,format=qcow2,cache=none,aio=native -device virtio-blk-pci,drive=d,iothread=io"),
		}
	}
	const nic = "-netdev tap,id=n,ifname=tap%[1]d,script=no,downscript=no,vhost=on -device virtio-net-pci,netdev=n,romfile=,mac=52:54:00:00:00:0%[1]d"
	return []peer.Job{
		shell("brctl addbr br0; ip link set br0 up; for t in tap1 tap2; do tunctl -t $t; brctl addif br0 $t; ip link set $t up; done"),
		vm(apps.Server, fmt.Sprintf(nic, 1)), vm(apps.Client, fmt.Sprintf(nic, 2)),
	}
}
