package nodesim

import (
	"os"
	"regexp"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/testkit/deterministic"
	"ringo/testkit/nodeseeds"
	"ringo/testkit/tier"
)

// without is an edit of a file of the project.
func without(file, old, new string) deterministic.Edit {
	return deterministic.Edit{File: "../../" + file, Old: old, New: new}
}

// knownFaults are the worst faults that the cluster has had, as edits that take their fixes out.
var knownFaults = []struct {
	name  string
	after uint64 // the seeds that can show it
	edits []deterministic.Edit
}{
	{"a live migration loses writes to a qcow2 image", 0, []deterministic.Edit{
		without("node/vm/sharedimage.go", `return d.SAN != "" && d.Format`, `return false && d.Format`),
	}},
	{"a protected VM returns from the bundle", 0, []deterministic.Edit{
		without("control/vm/ha/ha.go", `WouldReturn(name); why != ""`, `WouldReturn(name); why == "never"`),
		without("node/vm/twins.go", "func (h *HA) checkName(v *VM) error {\n", "func (h *HA) checkName(v *VM) error {\n\tif h != nil { return nil }\n"),
	}},
	{"the cluster adopts a VM that has arrived in part", 0, []deterministic.Edit{
		without("node/vm/hastate.go", `complete := s.incoming != nil ||`, `complete := true ||`),
	}},
	{"a reservation that an array has dropped stays lost", 0, []deterministic.Edit{
		without("node/storage/san/reservation.go", "\tu.disk.OnFenced(r.lost)\n", ""),
	}},
	{"two VMs use one LUN", 0, []deterministic.Edit{
		without("cluster/member/vms.go", `replaces); user != ""`, `replaces); user == "never"`),
		without("cluster/member/fence.go", `vm); other != ""`, `vm); other == "never"`),
	}},
	{"a read error counts as the end of a pool's journal", 0, []deterministic.Edit{
		without("storage/pool/read.go", "\t\treturn blockCopy{err: a.failed}\n", "\t\ta.failed = nil\n\t\treturn blockCopy{}\n"),
	}},
	{"the memory of an abandoned migration is resumed", 0, []deterministic.Edit{
		without("node/vm/hastate.go", ` || s.from != from`, ``),
		without("cluster/member/migrate.go", ` && x.Previous == epoch`, ``),
	}},
	{"a node without paths keeps its VMs", 0, []deterministic.Edit{
		without("cluster/member/session.go", "\ts.work.Go(func() { s.watchPaths(sessionCtx) })\n", ""),
	}},
	{"a migrated VM never releases its reservation", 0, []deterministic.Edit{
		without("node/storage/san/reservation.go", "\tu.writer, u.reservation = v, r\n\tm.mu.Unlock()\n",
			"\tu.writer, u.reservation = v, r\n\tm.mu.Unlock()\n\tif v.HA { return block.NewHandle(u.disk, false, func() error { r.end(); return m.close(u) }), nil }\n"),
	}},
	{"a second quorum disk disarms the tie-break", 0, []deterministic.Edit{
		without("cluster/member/quorumdisk.go", `p.TieBreak && p.QuorumDisk != lun`, `false`),
		without("cluster/core/quorumdisk.go", `const recheckInterval = 50 * tickInterval`, `const recheckInterval = 5000000 * tickInterval`),
	}},
	{"a VM that a failover resumes from a migration loses its cluster volume", nodeseeds.Pool, []deterministic.Edit{
		without("storage/clusterpool/vmdisk.go", `Err() != nil || v == nil ||`, `Err() != nil || v == nil || !v.Handed ||`),
	}},
	{"a firewall's connections stay behind in a migration", nodeseeds.Firewall, []deterministic.Edit{
		without("hv/migrate/network.go", "\tfor p := range s.Connections() {\n", "\tfor _, p := range [][]byte{} {\n"),
	}},
	{"an adoption finds an old definition", nodeseeds.Changes, []deterministic.Edit{
		without("cluster/member/stamps.go", "case now == nil:", "case now == nil || now.index != 0:"),
	}},
	{"an interrupted unprotect loses the VM", nodeseeds.Changes, []deterministic.Edit{
		without("cluster/member/transfer.go", "case absent != nil ||", "case v != nil || absent != nil ||"),
	}},
	{"a node that dies in a backup keeps the VM off", nodeseeds.Changes, []deterministic.Edit{
		without("storage/catalog/owner.go", "token%2 == 1", "token%2 == 2"),
	}},
	{"local VMs of one name share their snapshots", nodeseeds.Changes, []deterministic.Edit{
		without("node/snapshot/owner.go", `if o.node == "" ||`, `if o.node != "" ||`),
	}},
	// These were never in a release. They show that partial extents, held output, fencing and clock drift are tested.
	{"a merge copies nothing", nodeseeds.Pool, []deterministic.Edit{
		without("storage/pool/merge.go", "for mask != 0 && err == nil {", "for mask != 0 && err != nil {"),
	}},
	{"a primary does not hold its frames", nodeseeds.FaultTolerant, []deterministic.Edit{
		without("machine/output/link.go", "return l.hold(batch)", "return l.Link.Send(batch)"),
	}},
	{"a primary does not hold its writes", nodeseeds.FaultTolerant, []deterministic.Edit{
		without("machine/output/disk.go", "case !g.lockIfHolding():", "case g != nil:"),
	}},
	{"LUNs are not fenced", 0, []deterministic.Edit{
		without("cluster/member/fence.go", "range 1 + fenceTries", "range 0 * fenceTries"),
	}},
	{"a recovery leaves the LUN open to the lost node", nodeseeds.Recovery, []deterministic.Edit{
		without("node/storage/san/handover.go", "return true, u.preempt(ctx)", "return true, errors.Join(u.preempt(ctx), u.disk.Unfence(ctx))"),
		without("node/storage/san/reservation.go", "_ string, d block.Shared) error {\n\terr := d.Fence(ctx, g.key)\n\tif errors.Is(err, block.ErrMedium)",
			"_ string, d block.Shared) error {\n\tvar err error\n\tif errors.Is(err, block.ErrMedium)"),
	}},
	{"a reclaim leaves the copy of an unfinished recovery", nodeseeds.Recovery, []deterministic.Edit{
		without("cluster/core/state/inventory.go", "\t\t\ts.supersede(v, r.Node, false)\n", ""),
	}},
	{"a live restart does not flush", nodeseeds.Live, []deterministic.Edit{
		without("node/live/depart.go", "if err := settle(d.VM(), ctx); err != nil {", "if err := ctx.Err(); err != nil {"),
		without("node/live/depart.go", "if err := e.flushAhead(preparing); err != nil {", "if err := ctx.Err(); err != nil {"),
	}},
	{"the records of a live restart are not spent", nodeseeds.Live, []deterministic.Edit{
		without("node/live/arrive.go", "\tdefer a.env.Machine.Release()\n\ta.env.Machine.Spend()\n", ""),
		without("node/live/arrive.go", "\ta.index.wipe()\n\ta.giveUpFailed()\n", "\ta.giveUpFailed()\n"),
	}},
	{"a kept VM continues although it has failed over", nodeseeds.Live, []deterministic.Edit{
		without("node/vm/kept.go", "if k.description.Clustered || k.reservesLUN() {", "if k.reservesLUN() {"),
	}},
	{"a lease has no margin for clock drift", 0, []deterministic.Edit{
		without("cluster/core/core.go", "o.Margin = o.Lease / 30", "o.Margin = 1"),
	}},
}

func TestKnownFaultsFitTheSource(t *testing.T) {
	for _, f := range knownFaults {
		for _, e := range f.edits {
			text, err := os.ReadFile(e.File)
			require.NoError(t, err, f.name)
			_, err = e.Apply(string(text))
			require.NoError(t, err, f.name)
		}
	}
}

// TestKnownFaultsAreFound tests the simulation: for each fault, a seed must fail that passes with
// the fix.
func TestKnownFaultsAreFound(t *testing.T) {
	tier.SoakOnly(t)
	fixed, finding := build(t), regexp.MustCompile("BROKEN: .*")
	for _, f := range knownFaults {
		t.Run(f.name, func(t *testing.T) {
			s := build(t, f.edits...)
			var found sync.Once
			deterministic.EachSeed(f.after+1, f.after+deterministic.Number(t, "RINGO_NODE_SEEDS", 5000), func(seed uint64) bool {
				history, _ := s.run(seed)
				line := finding.FindString(history)
				if line == "" {
					return true
				}
				if _, err := fixed.run(seed); err != nil {
					t.Errorf("seed %d fails with the fix too", seed)
					return true
				}
				found.Do(func() { t.Logf("seed %d: %s", seed, line) })
				return false
			})
			found.Do(func() { t.Error("no seed shows it") })
		})
	}
}
