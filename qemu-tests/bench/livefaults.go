package main

import (
	"context"
	"fmt"
	"net/http"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/tiny"
)

const (
	rowLivePanic    = "live-added-by-panic"
	rowLiveFallback = "live-added-by-fallback"
)

// liveFaults measures what a panic and a fallback add to the pause of a planned restart.
func (l *lab) liveFaults(ctx context.Context) []Row {
	var planned, panicked, fellBack float64
	s := qemutests.Case{
		Name: "bench-live-faults", About: "live restarts after a panic, and into an image that fails", Timeout: 5 * time.Minute,
		Image: plantedImage, Memory: "2G", Append: "live=on attach=no", Exit: qemutests.Killed, Updatable: true, RealIdle: true, Failing: true,
		Args:  []string{"-drive", "if=none,driver=null-co,size=16M,read-zeroes=on,snapshot=on,id=s", "-device", "nvme,drive=s,serial=state"},
		Files: map[string]qemutests.Source{"guest": {Bytes: func() []byte { return tiny.Touch(1024, tiny.LargePage) }}},
		Config: `
node: {name: "{node}", state: nvme1n1}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]
vms: [{name: vm, memory: 1G, kernel: guest, boot-protocol: pvh, nics: [{network: lan}]}]
`,
	}
	s.Manage = func(ctx context.Context, nodes []*qemutests.Managed) (err error) {
		n := nodes[0]
		if err := n.AwaitAPI(ctx); err != nil {
			return err
		}
		if err := n.AwaitOutput(ctx, "vm", "touched"); err != nil {
			return err
		}
		if planned, err = pauseAfter(ctx, n, "/v1/node/live-restart", false); err != nil {
			return err
		}
		if panicked, err = pauseAfter(ctx, n, "/v1/planted?package=ringo/node", false); err != nil {
			return err
		}
		if err := n.SendImage(ctx, "ringo-test"); err != nil { // which panics in a live update
			return err
		}
		fellBack, err = pauseAfter(ctx, n, "/v1/node/live-restart", true)
		return err
	}
	if _, err := l.run(ctx, s); err != nil {
		return failed(err, rowLivePanic, rowLiveFallback)
	}
	return []Row{newRow(rowLivePanic, unitMillis, panicked-planned), newRow(rowLiveFallback, unitMillis, fellBack-planned)}
}

// pauseAfter posts a request that restarts the node live, and returns the pause of its one VM in milliseconds.
func pauseAfter(ctx context.Context, n *qemutests.Managed, path string, fallsBack bool) (float64, error) {
	before, err := n.Node().Get(ctx)
	if err != nil {
		return 0, err
	}
	if err := n.Do(ctx, http.MethodPost, path, before.Version, nil, nil); err != nil {
		return 0, err
	}
	start, err := n.AwaitLiveStartAfter(ctx, before)
	if err != nil {
		return 0, err
	}
	if start.Kept != 1 || start.FellBack != fallsBack {
		return 0, fmt.Errorf("after %s the node reports %+v", path, start)
	}
	return 1000 * start.Pause, nil
}
