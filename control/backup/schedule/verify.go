package schedule

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/control/backup"
	"ringo/control/backup/repository"
	"ringo/node/log"
)

// verify reads back as much data as is due before the job's next run, so that each pass completes within the job's
// VerifyWithin. A run that a user requested reads something even if the pass is ahead of schedule. verify returns
// a remark for the task's result.
func (r *run) verify(ctx context.Context, session Session, x subject, series backup.Series, requested bool) (remark string) {
	j := r.jobOf(x)
	if j == nil || j.NoVerify {
		return ""
	}
	c, _ := r.records.get(x)
	began := time.Unix(c.PassBegan, 0)
	if c.PassBegan == 0 || backup.IsAhead(began) {
		began = time.Now()
	}
	until := min(float64(Next(j, time.Now()).Sub(began))/float64(cmp.Or(j.VerifyWithin, bundle.DefaultVerifyWithin)), 1)
	if until < float64(c.PassDone) && !requested && c.VerifyError == "" {
		return ""
	}
	done, err := session.Verify(ctx, series, repository.Share{From: c.PassOffset, Until: until, Rate: j.Rate})
	r.updateRecord(ctx, x, func(c *record) {
		c.PassBegan, c.PassOffset, c.VerifyError = began.Unix(), done.Next, describe(err)
		if err == nil && done.Done == 1 {
			c.endPass()
		} else if err == nil {
			c.Verified, c.PassDone = time.Now().Unix(), min(float32(done.Done), 0.999)
		}
	})
	if err != nil {
		r.cfg.Log.Logf(log.LevelWarn, "backup job %s: VM %s: the verification has failed: %s", x.job, series.VM.Name, describe(err))
		return "; its verification has failed: " + describe(err)
	}
	return fmt.Sprintf("; %.1f MiB read back", float64(done.Read)/(1<<20))
}

// endPass records that all data has been verified, and starts the next pass.
func (r *record) endPass() {
	now := time.Now().Unix()
	r.Verified = now
	r.AllVerified = now
	r.PassBegan = now
	r.PassOffset = 0
	r.PassDone = 0
	r.VerifyError = ""
}

// noteDamage records the damaged backups of this record's series. all covers every backup in the VM's home. An
// unreadable manifest always counts, because it could belong to any series.
func (r *record) noteDamage(x subject, all []repository.Damage) {
	r.Damaged, r.Damage, r.LastDamaged = 0, "", false
	series := backup.Series{Job: x.job, Tag: r.Series}
	series.VM.ID = string(r.ref(x).ID)
	for _, d := range all {
		if series.Matches(d.Job, d.VMID) || d.Origin == "" {
			r.Damaged, r.Damage, r.LastDamaged = r.Damaged+1, describe(d), r.LastDamaged || d.ID == r.Last
		}
	}
}

// forgetBackups clears what the record says about stored backups. It is called when the target turns out to hold a
// different repository.
func (r *record) forgetBackups() {
	*r = record{
		Node: r.Node, Name: r.Name, Target: r.Target, Since: r.Since, Series: r.Series, Made: r.Made, Canceled: r.Canceled, Error: r.Error, Failures: r.Failures,
		Skipped: r.Skipped, SkipError: r.SkipError,
	}
}

// Inspected records the damage that a user's task found among all backups that a target has under a name.
func (s *Scheduler) Inspected(target, name string, damage []repository.Damage) {
	filedThere := func(x subject, r record) bool {
		return path.Dir(r.Last) == name || r.Last == "" && r.ref(x).Name == name
	}
	s.updateAll(target, filedThere, func(x subject, r *record) { r.noteDamage(x, damage) })
}

// Verified records that a user's task has read all data of some VMs' backups. ids are these backups.
func (s *Scheduler) Verified(target string, ids []string) {
	read := func(_ subject, r record) bool { return slices.Contains(ids, r.Last) }
	s.updateAll(target, read, func(_ subject, r *record) { r.endPass() })
}
