package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/coder/websocket"

	v1 "ringo/api/v1"
	qemutests "ringo/qemu-tests"
)

const (
	latencyReads = 10_000 // per batch
	stoppedVMs   = 100
)

// latencies summarises the latencies of a batch, in nanoseconds.
type latencies struct{ median, p999, longest, mean float64 }

// tail holds the latencies of a guest's reads, without and with management
// work.
type tail struct {
	quiet, loaded latencies // each figure comes from the batch in which it was worst
	work          management
	collections   float64
}

// latency measures a guest's slowest reads while its node serves the API, backs
// up, scrubs and collects garbage. It measures twice: on one CPU, counting
// instructions, and in real time with a second CPU that runs no guests.
func (l *lab) latency(ctx context.Context) (rows []Row) {
	for _, cpus := range []int{1, 2} {
		var t tail
		name := fmt.Sprintf("disk-p99.9-%d-cpu", cpus)
		if !l.rows.MatchString(name) {
			continue
		}
		_, err := l.runAsItIs(ctx, t.run(cpus))
		if err == nil && t.collections == 0 {
			err = errors.New("the node did not collect")
		}
		if err != nil {
			rows = append(rows, failed(err, name)...)
			continue
		}
		row := newRow(name, unitMicros, t.loaded.p999/1e3)
		longest := newRow(name+": longest", unitMicros, t.loaded.longest/1e3)
		lost := newRow(name+": reads lost", unitPercent, 100-100*t.quiet.mean/t.loaded.mean)
		if cpus == 1 {
			row.hold(budget{must: 1000, aim: 250})
			longest.hold(budget{must: 1000, aim: 250})
			lost.hold(budget{must: 25, aim: 10})
		}
		rows = append(rows, row, longest, lost,
			newRow(name+": median", unitMicros, t.loaded.median/1e3), newRow(name+": quiet", unitMicros, t.quiet.p999/1e3),
			newRow(name+": lists", unitCount, float64(t.work.lists)), newRow(name+": scrubs", unitCount, float64(t.work.scrubs)),
			newRow(name+": collections", unitCount, t.collections))
	}
	return rows
}

func (t *tail) run(cpus int) qemutests.Case {
	c := managedNode(fmt.Sprint("bench-latency-", cpus), cpus)
	c.Icount, c.Manage = cpus == 1, t.measure
	return c
}

// managedNode is a node with disks for a mirror, a guest that times its reads, and many other VMs. No VM runs yet.
func managedNode(name string, cpus int) qemutests.Case {
	var config strings.Builder
	fmt.Fprintf(&config, `node: {name: "{node}", state: nvme0n1}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24}]
vms:
- {name: linux, autostart: false, memory: 192M, kernel: vmlinuz, initrd: initramfs, disks: [{ram: 64M}], cmdline: "%s ringo.test=disk-latency ringo.speed=1,%d"}
`, guestCmdline, latencyReads)
	for i := range stoppedVMs {
		fmt.Fprintf(&config, "- {name: off%d, memory: 64M, kernel: vmlinuz, autostart: false}\n", i)
	}
	var disks []string
	for i, size := range []string{"16M", "8G", "8G"} {
		disks = append(disks, "-drive", fmt.Sprintf("if=none,driver=null-co,size=%s,read-zeroes=on,snapshot=on,id=d%d", size, i), "-device", fmt.Sprintf("nvme,drive=d%[1]d,serial=%[1]d", i))
	}
	return qemutests.Case{
		Name: name, About: "a node and its administrator", Timeout: 20 * time.Minute,
		SMP: cpus, RealIdle: true, Append: "attach=no", Config: config.String(), Args: disks,
		Files: map[string]qemutests.Source{"vmlinuz": {Build: kernelFile}, "initramfs": {Build: guestInitrd}},
		Exit:  qemutests.Killed,
	}
}

func (t *tail) measure(ctx context.Context, nodes []*qemutests.Managed) error {
	n := nodes[0]
	server, err := startSFTP()
	if err != nil {
		return err
	}
	defer server.close()
	t.work.node = n
	if err := errors.Join(n.AwaitAPI(ctx), t.work.prepare(ctx, server), n.Power(ctx, "linux", v1.ActionStart)); err != nil {
		return err
	}
	console, err := n.Console(ctx, "linux", 100, true)
	if err != nil {
		return err
	}
	defer console.CloseNow()
	batches, ticks := make(chan latencies, 1000), make(chan struct{}, 1)
	go followLatencies(ctx, console, batches, ticks)
	t.quiet = <-batches
	scraper := n.Scraper()
	before, err := collections(ctx, n, scraper)
	if err = errors.Join(err, t.work.run(ctx, ticks)); err != nil {
		return err
	}
	for range len(batches) + 1 { // one more for the batch that is under way
		b, w := <-batches, t.loaded
		t.loaded = latencies{max(w.median, b.median), max(w.p999, b.p999), max(w.longest, b.longest), max(w.mean, b.mean)}
	}
	after, err := collections(ctx, n, scraper)
	t.collections = after - before
	return err
}

// followLatencies parses the guest's console, and sends its batches and ticks
// to the channels. It drops a tick while an earlier one is still waiting.
func followLatencies(ctx context.Context, console *websocket.Conn, batches chan<- latencies, ticks chan<- struct{}) {
	defer close(batches)
	defer close(ticks)
	for rest := ""; ; {
		kind, data, err := console.Read(ctx)
		if err != nil {
			return
		} else if kind != websocket.MessageBinary {
			continue
		}
		lines := strings.Split(rest+string(data), "\r\n")
		rest = lines[len(lines)-1]
		for _, line := range lines[:len(lines)-1] {
			var b latencies
			if _, err := fmt.Sscanf(line, "latency %f %f %f %f", &b.median, &b.p999, &b.longest, &b.mean); err == nil {
				batches <- b
			} else if line == "tick" && len(ticks) == 0 {
				ticks <- struct{}{}
			}
		}
	}
}

var cyclesMetric = regexp.MustCompile(`(?m)^ringo_gc_cycles_total (\S+)$`)

func collections(ctx context.Context, n *qemutests.Managed, scraper *http.Client) (float64, error) {
	text, err := qemutests.GetText(ctx, scraper, "https://"+n.Config.Address+"/metrics")
	m := cyclesMetric.FindStringSubmatch(text)
	if m == nil {
		return 0, errors.Join(errors.New("/metrics has no ringo_gc_cycles_total"), err)
	}
	return strconv.ParseFloat(m[1], 64)
}
