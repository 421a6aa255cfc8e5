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

	"ringo/api/client"
	v1 "ringo/api/v1"
	qemutests "ringo/qemu-tests"
)

// The guest reports each batch of reads. One warms up, the second is quiet, and the administrator begins during
// the third.
const (
	latencyReads   = 10_000
	quietBatch     = 1
	loadedBatches  = 3
	stoppedVMs     = 100
	requestsPerSec = 10
)

// latencies are those of a batch, in nanoseconds.
type latencies struct{ median, p999, longest float64 }

// tail is what a guest's reads take without and with an administrator.
type tail struct {
	quiet, loaded latencies // of the worst batch
	collections   float64
}

// latency measures the slowest reads of a guest while its node serves the API and collects garbage: on one CPU,
// by instructions, and with a second one that runs no guests, in real time.
func (l *lab) latency(ctx context.Context) (rows []Row) {
	for _, cpus := range []int{1, 2} {
		var t tail
		name := fmt.Sprintf("disk-p99.9-%d-cpu", cpus)
		_, err := l.runAsItIs(ctx, t.run(cpus))
		if err == nil && t.collections == 0 {
			err = errors.New("the node did not collect")
		}
		if err != nil {
			rows = append(rows, failed(err, name)...)
			continue
		}
		rows = append(rows, newRow(name, unitMicros, t.loaded.p999/1e3),
			newRow(name+": longest", unitMicros, t.loaded.longest/1e3), newRow(name+": median", unitMicros, t.loaded.median/1e3),
			newRow(name+": quiet", unitMicros, t.quiet.p999/1e3), newRow(name+": collections", unitCount, t.collections))
	}
	return rows
}

func (t *tail) run(cpus int) qemutests.Case {
	var config strings.Builder
	fmt.Fprintf(&config, `node: {name: "{node}"}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24}]
vms:
- {name: linux, memory: 192M, kernel: vmlinuz, initrd: initramfs, disks: [{ram: 64M}], cmdline: "%s ringo.test=disk-latency ringo.speed=1,%d"}
`, guestCmdline, latencyReads)
	for i := range stoppedVMs {
		fmt.Fprintf(&config, "- {name: off%d, memory: 64M, kernel: vmlinuz, autostart: false}\n", i)
	}
	return qemutests.Case{
		Name: fmt.Sprint("bench-latency-", cpus), About: "a guest's slowest reads beside an administrator", Timeout: 8 * time.Minute,
		SMP: cpus, Icount: cpus == 1, RealIdle: true, Append: "attach=no", Config: config.String(),
		Files:  map[string]qemutests.Source{"vmlinuz": {Build: kernelFile}, "initramfs": {Build: guestInitrd}},
		Manage: t.measure, Exit: qemutests.Killed,
	}
}

func (t *tail) measure(ctx context.Context, nodes []*qemutests.Managed) (err error) {
	n := nodes[0]
	if err := n.AwaitAPI(ctx); err != nil {
		return err
	}
	if t.quiet, err = batchOf(ctx, n, quietBatch); err != nil {
		return err
	}
	scraper := n.Scraper()
	before, err := collections(ctx, n, scraper)
	if err != nil {
		return err
	}
	busy, stop := context.WithCancel(ctx)
	defer stop()
	administered := make(chan error, 1)
	go func() { administered <- listVMs(busy, n) }()
	const first = quietBatch + 2
	for i := first + loadedBatches - 1; i >= first; i-- { // the others are in the console's history by then
		b, err := batchOf(ctx, n, i)
		if err != nil {
			return err
		}
		if stop(); b.p999 > t.loaded.p999 {
			t.loaded.median, t.loaded.p999 = b.median, b.p999
		}
		t.loaded.longest = max(t.loaded.longest, b.longest)
	}
	after, err := collections(ctx, n, scraper)
	t.collections = after - before
	return errors.Join(err, <-administered)
}

// listVMs asks for all VMs again and again, until the context ends.
func listVMs(ctx context.Context, n *qemutests.Managed) error {
	for ; ; time.Sleep(time.Second / requestsPerSec) {
		if _, err := client.Get[[]v1.VM](ctx, n.Client, "/v1/vms"); ctx.Err() != nil {
			return nil
		} else if err != nil {
			return err
		}
	}
}

func batchOf(ctx context.Context, n *qemutests.Managed, batch int) (b latencies, err error) {
	line, err := n.FindOutput(ctx, "linux", fmt.Sprintf(`latency %d: \d+ \d+ \d+\.`, batch))
	if err == nil {
		_, err = fmt.Sscanf(line, "latency %d: %f %f %f", &batch, &b.median, &b.p999, &b.longest)
	}
	return b, err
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
