package cases

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
	"ringo/testkit/tier"
)

// managedNodes are nodes that an administrator manages over the network.
func managedNodes() []qt.Case {
	const node = `
node: {name: "{node}", state: nvme0n1}
networks:
  - {name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}
pools:
  - {name: main, device: nvme1n1}
`
	files, disks := nodeFiles(), nodeDisks()
	moving := func(name, about string, moves int, how v1.Move) qt.Case {
		return qt.Case{
			Name: name, About: about, SMP: 2, Memory: "1G", Timeout: 15 * time.Minute, Exit: qt.Killed, Soak: !how.PostCopy,
			Config: strings.Replace(node, "pools:", "  - {name: wire, uplinks: [eth1], addresses: 10.9.0.11/24, roles: [migration, guests]}\npools:", 1), Files: files, Args: disks,
			Unlike: func(i int, s *qt.Case) { s.Config = strings.Replace(s.Config, wireAddress(0), wireAddress(i), 1) },
			Nodes:  2, LAN: true, Manage: func(ctx context.Context, nodes []*qt.Managed) error {
				for _, n := range nodes {
					if err := n.AwaitAPI(ctx); err != nil {
						return err
					}
					if err := n.Do(ctx, http.MethodPost, "/v1/pools/main/create", client.Any, struct{}{}, nil); err != nil {
						return err
					}
				}
				err := nodes[0].Do(ctx, http.MethodPost, "/v1/volumes", "", v1.NewVolume{Name: "main/web", Size: 8 << 20}, nil)
				if err != nil {
					return err
				}
				vm := guestOn("web", v1.DefinedDisk{Volume: "main/web"}, "travel ringo.net=10.9.0.2/24,"+qt.LANServer)
				vm.NICs[0].Network = "wire"
				if how.PostCopy {
					return errors.Join(travel(ctx, nodes, vm, moves, how, wireAddress), received(ctx, nodes[1], "wire", 16<<20))
				}
				return travel(ctx, nodes, vm, moves, how, nil)
			},
		}
	}
	long := append(poolCases(files, disks), hotAdds(node, disks)...)
	long = append(long, hotPlugs(node, disks)...)
	long = append(long, scsiGuests(node, disks)...)
	long = append(long, bootsOnce(node, disks)...)
	long = append(long, passthroughs(disks)...)
	long = append(long, usbPassthroughs()...)
	long = append(long, sriovCases(disks)...)
	long = append(long, nodesPowerButton(files, disks), secureBoot2023(node, disks), nodeTPM(node, disks))
	if tier.Soak() { // each node proves itself for a minute
		long = append(long, nodesUpdate(files, disks))
	}
	return append(long, []qt.Case{
		nodesCut(node, disks), nodesCluster(files, disks), nodeHostile(files, disks), nodeRequests(files, disks), nodeBonds(), nodesVRRP(), nodesTrunk(files, disks),
		{
			Name: "api", About: "VMs on volumes, made and used over the network, one brought back to what it was", SMP: 3, Memory: "1G", Timeout: 5 * time.Minute, Exit: qt.Killed,
			Config: strings.Replace(node, "10.0.2.100/24", "[10.0.2.100/24, slaac]", 1), Files: files, Args: disks, Manage: makeAndUse,
		},
		{
			Name: "no-serial-port", About: "a node without a serial port says so in its log and is managed over the network; after a reset it tells its last lines", SMP: 1, Memory: "512M", Exit: qt.Killed,
			Config: node, Files: map[string]qt.Source{}, Args: slices.Concat(disks, qt.Resettable), NoSerial: true,
			Manage: func(ctx context.Context, nodes []*qt.Managed) error {
				n := nodes[0]
				return errors.Join(
					n.AwaitLog(ctx, `^no console: serial port at 0x3f8: there is no 16550A$`), n.Reset(),
					n.AwaitLog(ctx, `^the last start of this node did not end as it should: there is no report`),
					n.AwaitLog(ctx, `(?m)^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d warn  no console: serial port`),
				)
			},
		},
		moving("nodes-move", "Linux goes from node to node while it works", tier.Pick(2, 13, 50), v1.Move{Downtime: emulatedDowntime}),
		moving("nodes-post-copy", "the same over a migration network, with too little downtime for pre-copy", 3, v1.Move{Downtime: postCopyDowntime, PostCopy: true}),
		{
			Name: "nodes-move-vendors", About: "Linux goes from AMD-V to VT-x and back while it works", SMP: 2, Memory: "512M", Timeout: 20 * time.Minute, Exit: qt.Killed,
			Config: "node: {name: \"{node}\"}\nnetworks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]\n",
			Files:  files, Nodes: 2, Unlike: func(i int, s *qt.Case) {
				if i == 1 {
					s.Emulator = qt.Bochs
					s.CPU = qt.SkylakeX
					s.CD = true
					s.SMP = 1
				}
			},
			Manage: func(ctx context.Context, nodes []*qt.Managed) error {
				vm := guestOn("web", v1.DefinedDisk{RAM: 1 << 20}, "travel-vendors")
				vm.CPUID.Baseline = "x86-64-v3"
				vm.CPUCap = capInBochs
				return errors.Join(nodes[0].AwaitAPI(ctx), nodes[1].AwaitAPI(ctx), travel(ctx, nodes, vm, 2, v1.Move{Downtime: emulatedDowntime}, nil))
			},
		},
	}...)
}

// nodeFiles are the files of a managed node's bundle: the tests' Linux.
func nodeFiles() map[string]qt.Source {
	return map[string]qt.Source{"vmlinuz": {Build: "cache/vmlinuz-cloud"}, "initramfs": {Build: "cache/initramfs-test.cpio"}}
}

// nodeDisks are QEMU's arguments for two empty NVMe disks, for a node's state and its pool.
func nodeDisks() []string {
	return []string{
		"-drive", "if=none,driver=null-co,size=16M,read-zeroes=on,snapshot=on,id=s", "-device", "nvme,drive=s,serial=state",
		"-drive", "if=none,driver=null-co,size=1G,read-zeroes=on,snapshot=on,id=p", "-device", "nvme,drive=p,serial=pool",
	}
}

// guestOn is the definition of a VM with the tests' Linux.
func guestOn(name string, disk v1.DefinedDisk, checks string) v1.Definition {
	return v1.Definition{
		Name: name, Memory: 96 << 20, VCPUs: 1, Kernel: "vmlinuz", Initrd: "initramfs",
		Cmdline: "console=ttyS0 quiet panic=-1 cryptomgr.notests ringo.test=" + checks,
		Disks:   []v1.DefinedDisk{disk}, NICs: []v1.DefinedNIC{{Network: "lan"}},
	}
}

// makeAndUse uploads a disk, makes a VM that checks it, and takes all away again.
func makeAndUse(ctx context.Context, nodes []*qt.Managed) error {
	n := nodes[0]
	image := make([]byte, 8<<20)
	chacha := rand.NewChaCha8([32]byte{1})
	_, _ = chacha.Read(image[:len(image)/2])
	var back bytes.Buffer
	vm := guestOn("web", v1.DefinedDisk{Volume: "main/web"}, "disk")
	steps := []func() error{
		func() error { return n.AwaitAPI(ctx) },
		func() error {
			return n.Do(ctx, http.MethodPost, "/v1/pools/main/create", client.Any, struct{}{}, nil)
		},
		func() error {
			return n.Upload(ctx, "main/web", bytes.NewReader(image), int64(len(image)), nil)
		},
		func() error { return n.Download(ctx, "main/web", &back, nil) },
		func() error {
			if !bytes.Equal(back.Bytes(), image) {
				return errors.New("the volume does not hold what was uploaded")
			}
			return n.Do(ctx, http.MethodPost, "/v1/vms", "", vm, nil)
		},
		func() error { return n.Do(ctx, http.MethodPost, "/v1/vms/web/start", client.Any, nil, nil) },
		func() error { return n.AwaitOutput(ctx, "web", `RINGO-GUEST-DONE failed=0`) },
		func() error { return n.AwaitOff(ctx, "web") },
		func() error { return n.Do(ctx, http.MethodDelete, "/v1/vms/web", client.Any, nil, nil) },
		func() error { return talk(ctx, n) },
		func() error { return hasAddress(ctx, n, `^fec0:.*/64$`) }, // QEMU's router gives this prefix
		func() error {
			return goBack(ctx, n, guestOn("web", v1.DefinedDisk{Volume: "main/web"}, "travel-vendors"))
		},
	}
	for i, f := range steps {
		if err := f(); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return nil
}

// goBack takes a snapshot of a VM that works, lets it work on, and brings it back. Its disk
// must then hold what its memory says.
func goBack(ctx context.Context, n *qt.Managed, vm v1.Definition) error {
	path := "/v1/vms/" + vm.Name
	for i, f := range []func() error{
		func() error { return n.Do(ctx, http.MethodPost, "/v1/vms", "", vm, nil) },
		func() error { return n.Do(ctx, http.MethodPost, path+"/start", client.Any, nil, nil) },
		func() error { return n.AwaitOutput(ctx, vm.Name, `RINGO-STEP`) },
		func() error { return n.RunTask(ctx, path+"/snapshots", v1.NewSnapshot{Name: "before"}) },
		func() error { return n.AwaitOutput(ctx, vm.Name, `RINGO-STEP`) },
		func() error { return n.RunTask(ctx, path+"/snapshots/before/revert", nil) },
		func() error { return n.FinishGuest(ctx, vm.Name) },
	} {
		if err := f(); err != nil {
			return fmt.Errorf("snapshot, step %d: %w", i+1, err)
		}
	}
	return nil
}

// hasAddress waits until the node has an address that matches.
func hasAddress(ctx context.Context, n *qt.Managed, pattern string) error {
	want := regexp.MustCompile(pattern)
	for {
		all, err := client.Get[[]v1.Network](ctx, n.Client, "/v1/networks")
		if err != nil {
			return err
		}
		if slices.ContainsFunc(all[0].Addresses, want.MatchString) {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s has %q, and none like %s", n.Name, all[0].Addresses, pattern)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// emulatedDowntime is in seconds. The link between emulated nodes carries some MiB a second,
// so that a working guest would be slowed down for long to be moved within less.
const emulatedDowntime = 1

// capInBochs keeps a guest from saturating Bochs, in percent. A busy second there lasts longer than the 15 s for which a
// migration's destination in QEMU waits for its source. Bochs skips idle time.
const capInBochs = 25

// postCopyDowntime is shorter than any round on that link.
const postCopyDowntime = 0.001

// travel migrates a VM back and forth between two nodes, moves times, and then
// checks the guest's report. address returns the address of a node by its
// number. If it is nil, the address of the node's API is used.
func travel(ctx context.Context, nodes []*qt.Managed, vm v1.Definition, moves int, how v1.Move, address func(int) string) error {
	here, there, path := nodes[0], nodes[1], "/v1/vms/"+vm.Name
	err := here.Do(ctx, http.MethodPost, "/v1/vms", "", vm, nil)
	if err == nil {
		err = here.Do(ctx, http.MethodPost, path+"/start", client.Any, nil, nil)
	}
	for i := range moves {
		if err == nil {
			err = here.AwaitOutput(ctx, vm.Name, `RINGO-STEP`)
		}
		var t v1.Task
		how.To = there.Address
		if address != nil {
			how.To = address((i + 1) % 2)
		}
		if err == nil {
			err = here.Do(ctx, http.MethodPost, path+"/move", client.Any, how, &t)
		}
		if err == nil {
			err = here.Wait(ctx, t.ID, nil)
		}
		if err == nil && how.PostCopy {
			err = here.AwaitLog(ctx, `its memory has followed it`)
		}
		if err != nil {
			return fmt.Errorf("move %d, to %s: %w", i+1, there.Name, err)
		}
		here, there = there, here
	}
	return here.FinishGuest(ctx, vm.Name)
}

// received checks that so many bytes have come to the node over the uplinks of a network.
func received(ctx context.Context, n *qt.Managed, network string, least uint64) error {
	all, err := client.Get[[]v1.Network](ctx, n.Client, "/v1/networks")
	if err == nil && !slices.ContainsFunc(all, func(w v1.Network) bool { return w.Name == network && w.Outside.BytesSent >= least }) {
		err = fmt.Errorf("network %s has not carried %d bytes: %+v", network, least, all)
	}
	return err
}

// talk sends a guest a MiB through its vsock, says that this is all, and wants it back.
func talk(ctx context.Context, n *qt.Managed) error {
	vm := guestOn("talker", v1.DefinedDisk{RAM: 1 << 20}, "vsock")
	vm.Vsock = true
	if err := n.Do(ctx, http.MethodPost, "/v1/vms", "", vm, nil); err != nil {
		return err
	}
	if err := n.Do(ctx, http.MethodPost, "/v1/vms/talker/start", client.Any, nil, nil); err != nil {
		return err
	}
	if err := n.AwaitOutput(ctx, vm.Name, "RINGO-VSOCK"); err != nil {
		return err
	}
	if _, err := n.Dial(ctx, vm.Name, 8); err == nil || !strings.Contains(err.Error(), "nobody listens on that port") {
		return fmt.Errorf("a port without a program: %w", err)
	}
	s, err := n.Dial(ctx, vm.Name, 7)
	if err != nil {
		return err
	}
	defer s.Close()
	sent := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{2}).Read(sent)
	if _, err := s.Write(sent); err != nil {
		return err
	}
	if err := s.CloseWrite(); err != nil {
		return err
	}
	if got, err := io.ReadAll(s); err != nil || !bytes.Equal(got, sent) {
		return fmt.Errorf("%d bytes of %d came back, or others: %w", len(got), len(sent), err)
	}
	if err := n.AwaitOutput(ctx, vm.Name, `RINGO-GUEST-DONE failed=0`); err != nil {
		return err
	}
	return n.AwaitOff(ctx, vm.Name)
}
