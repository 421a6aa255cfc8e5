package cases

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	qt "ringo/qemu-tests"
	"ringo/testkit/nuttest"
)

// TestUPS: three nodes read NUT's server by TLS. When its battery runs low they power off in order, and with
// the power their VM starts again on a whole mirror.
func TestUPS(t *testing.T) {
	schedule(t)
	nut, s := nuttest.Start(t, lab.Build), poolCluster(nodeFiles(), nodeDisks())
	s.Name, s.Arrays = "nodes-ups", []string{qt.Tgt, qt.Tgt}
	s.Config = strings.Replace(s.Config, "state: nvme0n1", fmt.Sprintf(`state: nvme0n1, ups: {server: "10.0.2.2:%s", name: rack, ca: %q}`, nut.Port, nut.CA), 1)
	s.Args, s.Forbid = append(slices.Clip(s.Args), "-no-shutdown"), append(s.Forbid, "shuts down alone", "goes on without waiting")
	s.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
		return (&poolRun{ctx: ctx, nodes: nodes}).run(twoArrays(), func(r *poolRun) (err error) {
			nut.Set("OB DISCHRG", 3*time.Minute)
			for _, n := range nodes {
				err = errors.Join(err, n.AwaitPowerOff(ctx))
			}
			nut.Set("OL CHRG", 3*time.Minute)
			time.Sleep(5 * time.Second) // until the server has it
			for _, n := range nodes {
				err = errors.Join(err, n.Tell("system_reset", "cont"))
			}
			for _, n := range nodes {
				err = errors.Join(err, n.AwaitAPI(ctx))
			}
			return errors.Join(err, r.resumed(nodes, ""), r.copies(2))
		})
	}
	report(t, lab.Run(t.Context(), s, uint64(rand.Uint32())))
}
