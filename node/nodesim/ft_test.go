package nodesim

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/testkit/tier"
)

// TestFigureTakeover measures how long a fault-tolerant VM answers nothing after a power cut.
func TestFigureTakeover(t *testing.T) {
	tier.Long(t)
	for _, l := range ftLayouts {
		for role, limit := range map[string]time.Duration{"leader": 3 * time.Second, "follower": time.Second} {
			name := fmt.Sprintf("%s of %d nodes, %s", role, l.nodes, map[int]string{oneArray: "array", ownDisks: "own disks"}[l.kind])
			t.Run(name, func(t *testing.T) {
				scenario(t, l, func(_ *testing.T, w *world) {
					m := w.leader()
					if role != "leader" {
						m = w.another(m)
					}
					f := w.newFTWorld(m)
					w.figure("silence of a fault-tolerant VM: "+name, f.losePrimary(), limit)
					f.auditVolume()
				})
			})
		}
	}
}

// TestDrainKeepsFaultTolerance drains the primary's node and then the secondary's. A third node has room.
func TestDrainKeepsFaultTolerance(t *testing.T) {
	scenario(t, ftLayouts[0], func(t *testing.T, w *world) {
		f := w.newFTWorld(w.machines[1])
		for _, role := range []**machine{&f.primary, &f.secondary} {
			m, drained := *role, make(chan error, 1)
			f.setPace(fastPace)
			w.background(func() { drained <- w.ask(m, http.MethodPost, "/v1/cluster/drain", v1.Drain{HAOnly: true}) })
			f.await("the drain ends", func() bool {
				require.True(t, f.vm().Protected())
				return len(drained) > 0
			})
			require.NoError(t, <-drained)
			f.awaitSecondary(true)
			require.NotContains(t, []string{f.primary.name, f.secondary.name}, m.name)
			w.must(m, http.MethodPost, "/v1/cluster/resume", nil)
		}
		f.losePrimary()
		f.auditVolume()
	})
}

// TestBackupKeepsFaultTolerance: backups before and after a takeover have all acknowledged writes, and cost no secondary.
func TestBackupKeepsFaultTolerance(t *testing.T) {
	tier.Long(t)
	scenario(t, ftLayouts[0], func(t *testing.T, w *world) {
		f := w.newFTWorld(w.machines[1])
		f.defineBackup()
		auditor := &backupAuditor{world: w, key: f.backupKey, content: map[string][]byte{}}
		for range 2 {
			f.recover()
			f.setPace(fastPace)
			answered, secondaries := f.latest().Request, f.vm().Secondaries
			w.must(f.primary, http.MethodPost, ledgerJob+"/runs", v1.BackupRun{VMs: []string{ledgerVM}})
			time.Sleep(time.Second)
			f.setPace(slowPace)
			time.Sleep(5 * time.Second)
			require.Equal(t, secondaries, f.vm().Secondaries)
			auditor.audit()
			require.Contains(t, auditor.newest, ledgerVM)
			f.audit(auditor.content[auditor.newest[ledgerVM].ID], answered)
			f.losePrimary()
			f.primary.start()
		}
		f.auditVolume()
	})
}
