package nodesim

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/control/backup/repository"
	"ringo/internal/panics"
	"ringo/node/health"
)

// TestPanicsOfBackupsTouchNoVM: whichever request to the target panics, the guest keeps running, and no backup is
// reported that cannot be read.
func TestPanicsOfBackupsTouchNoVM(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3, memory: backupMemory}, func(t *testing.T, w *world) {
		m := w.machines[0]
		log := m.up.Load().node.Log
		panics.Handle(func(p *panics.Panic) { log.Panic("management", p) })
		defer panics.Handle(nil)
		g := w.protectedGuest(m, "db", 1)
		before := g.await(latency)

		key, err := repository.NewKey()
		require.NoError(t, err)
		w.must(m, http.MethodPut, "/v1/secrets/s3", v1.NewSecret{Value: "user:password"})
		w.must(m, http.MethodPut, "/v1/secrets/recovery-key", v1.NewSecret{Value: key})
		w.must(m, http.MethodPut, "/v1/backup-targets/offsite", v1.BackupTarget{URL: "s3://s3.example.com/bucket", Secret: "s3"})
		w.must(m, http.MethodPut, "/v1/backup-jobs/daily", v1.BackupJob{Target: "offsite", Every: "24h", KeepLast: 1, VMs: []string{g.name}})
		time.Sleep(silenceTime)
		auditor := &backupAuditor{world: w, key: key, content: map[string][]byte{}}

		backUp := func() {
			w.must(m, http.MethodPost, "/v1/backup-jobs/daily/runs", v1.BackupRun{VMs: []string{g.name}})
			time.Sleep(silenceTime)
			auditor.audit()
		}
		backUp()
		const requests = 20 // more than one backup takes
		for range requests {
			w.target.panicAt.Add(1)
			backUp()
		}
		w.target.panicAt.Store(0)
		require.Greater(t, log.Panics().Count, requests/2)
		require.Equal(t, before, g.await(latency))
		w.mustWrite(failoverTime, g)

		last := auditor.newest[g.name].ID
		backUp()
		require.NotEqual(t, last, auditor.newest[g.name].ID)
		alerts, err := w.machines[1].api.Alerts().List(t.Context())
		require.NoError(t, err)
		require.True(t, slices.ContainsFunc(alerts.Open, func(a v1.Alert) bool { return a.Kind == string(health.InternalError) }), alerts.Open)
	})
}
