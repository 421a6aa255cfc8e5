package schedule

import (
	"context"
	"time"

	"ringo/api/bundle"
	"ringo/control/backup"
	"ringo/internal/panics"
	"ringo/node/log"
)

// testRetry is the longest wait before a failed test is repeated.
const testRetry = 24 * time.Hour

// testDue reports whether the last backup of a record should be tested now.
func (r record) testDue(j *bundle.BackupJob) bool {
	wait, last := j.TestEvery, time.Unix(max(r.TestTried, r.Tested), 0)
	if r.TestError != "" || r.TestTried > r.Tested { // it has failed, or was interrupted
		wait = min(wait, testRetry)
	}
	return j.TestEvery != 0 && r.Last != "" && !r.LastDamaged && !r.Running && (time.Since(last) >= wait || backup.IsAhead(last))
}

// startTest starts the due test that has waited longest. A node runs one test at a time, concurrently with its
// backups. The caller holds s.mu.
func (s *Scheduler) startTest(ctx context.Context, running *panics.Group) {
	if s.testing != (subject{}) {
		return
	}
	var first record
	for x, j := range s.selected {
		if j.TestEvery == 0 || x.vm == backup.SettingsName {
			continue
		}
		if r, _ := s.records.get(x); r.testDue(j) && (s.testing == subject{} || r.TestTried < first.TestTried || r.TestTried == first.TestTried && x.String() < s.testing.String()) {
			s.testing, first = x, r
		}
	}
	x, j := s.testing, s.selected[s.testing]
	if j == nil {
		return
	}
	s.records.update(x, func(r *record) { r.TestTried = time.Now().Unix() })
	running.Go(func() {
		defer s.Wake()
		defer s.locked(func() { s.testing = subject{} })
		err := s.host.Test(ctx, j, first.Last)
		if ctx.Err() != nil {
			return
		}
		s.Tested(j.Target, first.Last, x.vm, err)
		if err != nil {
			s.cfg.Log.Logf(log.LevelWarn, "backup job %s: the test of %s has failed: %s", x.job, first.Last, describe(err))
		}
	})
}

// Tested records the outcome of testing a backup. key is the vmid.Ref.Key of its VM.
func (s *Scheduler) Tested(target, id, key string, err error) {
	concerned := func(x subject, r record) bool { return x.vm == key || r.Last == id }
	s.updateAll(target, concerned, func(_ subject, r *record) {
		r.TestError = describe(err)
		if err == nil {
			r.Tested = time.Now().Unix()
		}
	})
}
