package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qemutests "ringo/qemu-tests"
)

const (
	rowDensity = "density"

	// densityMust guests have 3 times the node's RAM. No more than densityCap are tried.
	densityMust, densityCap = 12, 24
	// In real time, a guest has bootTime from its start to its first answer, and answerTime for each later one.
	bootTime, answerTime = 5 * time.Minute, 10 * time.Second
)

// crowd is a node's guests as their users reach them.
type crowd struct {
	servers []string // addresses of this machine that lead to their port 80

	// The state when all started guests have last answered.
	answered int
	slowest  time.Duration
	memory   v1.DynamicMemory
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
	run := c.run(disk)
	run.Image = l.image
	if r := l.Lab.Run(ctx, run, 1); r.Verdict != qemutests.Pass {
		return failed(fmt.Errorf("%v", r), rowDensity)
	}
	return c.rows()
}

func (c *crowd) rows() []Row {
	count := newRow(rowDensity, unitCount, float64(c.answered))
	count.Must, count.Missed = figure(densityMust), c.answered < densityMust
	mib := func(name string, bytes uint64) Row { return newRow(rowDensity+": "+name, unitMiB, float64(bytes>>20)) }
	return []Row{
		count, newRow(rowDensity+": tried at most", unitCount, densityCap),
		newRow(rowDensity+": slowest answer", unitMillis, float64(c.slowest.Milliseconds())),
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
  cmdline: %s cryptomgr.notests ringo.test=footprint,http ringo.net=10.0.3.%d/24,10.0.3.2
`, i, guestCmdline, 100+i)
	}
	return qemutests.Case{
		Name: "bench-density", About: "idle guests on a node of 2 GiB", Timeout: densityCap * bootTime, Memory: "2G", Append: "attach=no",
		Config: config, Files: map[string]qemutests.Source{"vmlinuz": {Build: kernelFile}, "initramfs": {Build: guestInitrd}},
		Args:   append(disk.args(), "-netdev", netdev, "-device", "virtio-net-pci,netdev=web"),
		Manage: c.grow, Exit: qemutests.Killed,
	}
}

// grow starts one guest after the other. It tells how far it has come on standard error.
func (c *crowd) grow(ctx context.Context, nodes []*qemutests.Managed) error {
	n := nodes[0]
	if err := retry(ctx, func() error { _, err := n.Node().Get(ctx); return err }); err != nil {
		return err
	}
	for i := range c.servers {
		slowest, err := c.add(ctx, n, i)
		if err != nil {
			fmt.Fprintf(os.Stderr, "density: with %d guests: %v\n", i+1, err)
			return nil
		}
		node, err := n.Node().Get(ctx)
		if err != nil || node.Load.Dynamic == nil {
			return errors.Join(errors.New("the node does not tell its dynamic memory"), err)
		}
		c.answered, c.slowest, c.memory = i+1, slowest, *node.Load.Dynamic
		m := &c.memory
		fmt.Fprintf(os.Stderr, "density: %d guests answer within %v; MiB assigned %d, compressed %d, shared %d, stored %d, swapped %d, ballooned %d\n",
			c.answered, slowest.Round(time.Millisecond), m.Assigned>>20, m.Compressed>>20, m.Shared>>20, m.Stored>>20, m.Swapped>>20, m.Ballooned>>20)
	}
	return nil
}

// add starts a guest, waits until it answers, and then asks each.
func (c *crowd) add(ctx context.Context, n *qemutests.Managed, i int) (slowest time.Duration, err error) {
	if _, err := n.VMs().Act(ctx, fmt.Sprint("guest", i), client.Any, v1.ActionStart); err != nil {
		return 0, err
	}
	if err := retry(ctx, func() error { return ask(ctx, c.servers[i], 3*time.Second) }); err != nil {
		return 0, fmt.Errorf("the last does not come up: %w", err)
	}
	for j, server := range c.servers[:i+1] {
		began := time.Now()
		if err := ask(ctx, server, answerTime); err != nil {
			return 0, fmt.Errorf("guest%d: %w", j, err)
		}
		slowest = max(slowest, time.Since(began))
	}
	return slowest, nil
}

// retry tries for bootTime.
func retry(ctx context.Context, try func() error) error {
	for end := time.Now().Add(bootTime); ; time.Sleep(200 * time.Millisecond) {
		if err := try(); err == nil || ctx.Err() != nil || time.Now().After(end) {
			return err
		}
	}
}

func ask(ctx context.Context, server string, limit time.Duration) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+server, nil)
	if err != nil {
		return err
	}
	answer, err := (&http.Client{Timeout: limit}).Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if body, err := io.ReadAll(answer.Body); err != nil || answer.StatusCode != http.StatusOK || len(body) == 0 {
		return errors.Join(fmt.Errorf("the answer is %s, %q", answer.Status, body), err)
	}
	return nil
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
