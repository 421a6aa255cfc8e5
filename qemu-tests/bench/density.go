package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/peer"
)

const (
	rowDensity = "density"
	rowSlowest = "density: slowest answer"

	// densityMust guests have 3 times the node's RAM. No more than densityCap are tried.
	densityMust, densityCap = 12, 16
	densityAim              = 1.3 // times the peer's
	densityTime             = densityCap * peer.BootTime
)

// crowd is a node's guests as their users reach them.
type crowd struct {
	servers []string // addresses of this machine that lead to their port 80

	peer.Crowd
	memory v1.DynamicMemory // when all started guests have last answered
}

// density starts idle Linux guests of 512 MiB on a node of 2 GiB, until one does not answer.
func (l *lab) density(ctx context.Context) []Row {
	var c crowd
	disk, err := newSwapFile((densityCap + 1) * 512 << 20)
	if err != nil {
		return failed(err, rowDensity)
	}
	defer disk.remove()
	if c.servers, err = freeAddresses(densityCap); err != nil {
		return failed(err, rowDensity)
	}
	if _, err := l.runAsItIs(ctx, c.run(disk)); err != nil {
		return failed(err, rowDensity)
	}
	rows := c.rows()
	theirs, err := l.peerDensity(ctx, disk)
	if err != nil {
		return append(rows, failed(err, rowDensity+": the peer")...)
	}
	holdDensity(rows, theirs)
	return rows
}

// holdDensity compares with the peer. Here more is better.
func holdDensity(rows []Row, theirs peer.Crowd) {
	count, guests := &rows[0], float64(theirs.Answered)
	count.Must, count.Aim = figure(max(densityMust, guests)), figure(densityAim*guests)
	count.Missed = count.Value < *count.Must
	hold(rows, nil, peerFigures{rowDensity: guests, rowSlowest: float64(theirs.Slowest.Milliseconds())})
}

func (c *crowd) rows() []Row {
	mib := func(name string, bytes uint64) Row { return newRow(rowDensity+": "+name, unitMiB, float64(bytes>>20)) }
	return []Row{
		newRow(rowDensity, unitCount, float64(c.Answered)), newRow(rowDensity+": tried at most", unitCount, densityCap),
		newRow(rowSlowest, unitMillis, float64(c.Slowest.Milliseconds())),
		mib("assigned", c.memory.Assigned), mib("compressed", c.memory.Compressed), mib("shared", c.memory.Shared),
		mib("stored", c.memory.Stored), mib("swapped", c.memory.Swapped), mib("ballooned", c.memory.Ballooned),
	}
}

func (c *crowd) run(disk swapFile) qemutests.Case {
	config := `node: {name: "{node}", swap: {device: nvme0n1}}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24}, {name: web, uplinks: [eth1]}]
vms:
`
	netdev := "user,id=web,net=10.0.3.0/24,restrict=on"
	for i, server := range c.servers {
		netdev += fmt.Sprintf(",hostfwd=tcp:%s-10.0.3.%d:80", server, 100+i)
		config += fmt.Sprintf(`- name: guest%d
  memory: 512M
  memory-min: 32M
  memory-group: web
  autostart: false
  kernel: vmlinuz
  initrd: initramfs
  nics: [{network: web}]
  cmdline: %s
`, i, serverCmdline(fmt.Sprintf("10.0.3.%d/24,10.0.3.2", 100+i)))
	}
	return qemutests.Case{
		Name: "bench-density", About: "idle guests on a node of 2 GiB", Timeout: densityTime, Memory: "2G", Append: "attach=no",
		Config: config, Files: map[string]qemutests.Source{"vmlinuz": {Build: kernelFile}, "initramfs": {Build: guestInitrd}},
		Args:   append(disk.args(), "-netdev", netdev, "-device", "virtio-net-pci,netdev=web"),
		Manage: c.grow, Exit: qemutests.Killed,
	}
}

// grow tells how far it has come on standard error.
func (c *crowd) grow(ctx context.Context, nodes []*qemutests.Managed) error {
	n := nodes[0]
	if err := peer.Retry(ctx, func() error {
		_, err := n.Node().Get(ctx)
		return err
	}); err != nil {
		return err
	}
	start := func(i int) error {
		_, err := n.VMs().Act(ctx, fmt.Sprint("guest", i), client.Any, v1.ActionStart)
		return err
	}
	c.Crowd = peer.Grow(ctx, c.servers, start, func(now peer.Crowd) {
		if node, err := n.Node().Get(ctx); err == nil && node.Load.Dynamic != nil {
			c.memory = *node.Load.Dynamic
		}
		m := &c.memory
		fmt.Fprintf(os.Stderr, "density: %v; MiB assigned %d, compressed %d, shared %d, stored %d, swapped %d, ballooned %d\n",
			now, m.Assigned>>20, m.Compressed>>20, m.Shared>>20, m.Stored>>20, m.Swapped>>20, m.Ballooned>>20)
	})
	fmt.Fprintln(os.Stderr, "density:", c.Crowd)
	return nil
}

// peerDensity starts the same guests under KVM, with KSM, zswap, swap and free page reporting.
func (l *lab) peerDensity(ctx context.Context, disk swapFile) (peer.Crowd, error) {
	files, err := l.genericModules()
	if err != nil {
		return peer.Crowd{}, err
	}
	for name, file := range map[string]string{"vmlinuz": kernelFile, "initrd": guestInitrd} {
		if files[name], err = os.ReadFile(filepath.Join(l.Build, file)); err != nil {
			return peer.Crowd{}, err
		}
	}
	job := peer.Job{Name: rowDensity, Servers: densityCap, Args: []string{
		"-m", "512M", "-kernel", "/vmlinuz", "-initrd", "/initrd", "-append", serverCmdline("10.0.2.15/24,10.0.2.2"),
		"-device", "virtio-balloon-pci,free-page-reporting=on,deflate-on-oom=on",
	}}
	if err := l.writePeer(ctx, []peer.Job{job}, files); err != nil {
		return peer.Crowd{}, err
	}
	run := l.genericRun("bench-peer-density", disk.args())
	run.Memory, run.Timeout = "2G", densityTime
	console, failure := l.runAsItIs(ctx, run)
	parts, err := peer.Parts(console)
	if p, ok := parts[rowDensity]; !ok || p.Problem != "" {
		return peer.Crowd{}, errors.Join(fmt.Errorf("%w of the peer's guests: %s", ErrSilent, p.Problem), err, failure)
	}
	fmt.Fprintln(os.Stderr, "density of the peer:", parts[rowDensity].Crowd)
	return parts[rowDensity].Crowd, nil
}

func serverCmdline(addresses string) string {
	return guestCmdline + " cryptomgr.notests ringo.test=footprint,http ringo.net=" + addresses
}

// freeAddresses finds ports of the loopback interface that nobody listens on.
func freeAddresses(n int) (addresses []string, err error) {
	for range n {
		l, err := net.Listen("tcp4", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close()
		addresses = append(addresses, l.Addr().String())
	}
	return addresses, nil
}
