package cases

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"ringo/api/v1"
	"ringo/control/backup/repository"
	"ringo/testkit/sshtest"
)

// releasedJob is a backup job that a release begins, and each version continues without a full backup.
type releasedJob struct {
	u       *upgrade
	server  *sshtest.Server
	backups []jobBackup
}

// jobBackup is one run of it.
type jobBackup struct {
	writer, uefi string // IDs
	// The guest's newest block was one of these, and uefiVM had started so often.
	firstBlock, lastBlock, starts int
}

// jobName names the job, its target and its secret.
const jobName = "nightly"

func (j *releasedJob) create() error {
	ctx, n := j.u.ctx, j.u.at
	key, err := repository.NewKey()
	if err != nil {
		return err
	}
	target := v1.BackupTarget{Name: jobName, URL: j.server.URL("10.0.2.2", "backups"), Secret: jobName, HostKey: j.server.HostKey}
	job := v1.BackupJob{
		Name: jobName, Target: jobName, VMs: []string{clusterVM, uefiVM}, At: []string{time.Now().UTC().Add(12 * time.Hour).Format("15:04")}, KeepLast: 10,
	}
	return inOrder(
		func() error { return errorOf(n.Secrets().Set(ctx, "recovery-key", key)) },
		func() error { return errorOf(n.Secrets().Set(ctx, jobName, j.server.Key)) },
		func() error { return errorOf(n.Backups().PutTarget(ctx, jobName, target)) },
		j.awaitTarget,
		func() error { return errorOf(n.Backups().PutJob(ctx, jobName, job)) },
	)
}

// awaitTarget waits until each member has the target in its ringo.yaml. Releases up to 0.4 can refuse the next change
// of the cluster's settings while a member writes that file.
func (j *releasedJob) awaitTarget() error {
	for _, n := range j.u.nodes {
		for {
			own, err := n.Settings().Get(j.u.ctx)
			if err != nil {
				return err
			}
			if strings.Contains(own.Text, j.server.URL("10.0.2.2", "backups")) {
				break
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
	return nil
}

func (j *releasedJob) run() error {
	u := j.u
	first := u.flushed
	made, err := (&backupRun{poolRun: u.poolRun}).runJob(jobName, clusterVM, uefiVM)
	if err != nil {
		return err
	}
	if stored := made[1].Disks[0].Stored; (stored > 0) != (len(j.backups) == 0) {
		return fmt.Errorf("backup %d has stored %d bytes of a disk that never changes", len(j.backups)+1, stored)
	}
	err = u.works()
	j.backups = append(j.backups, jobBackup{made[0].ID, made[1].ID, first, u.flushed, u.uefiStarts})
	return err
}

// verify restores each backup, and starts the release's first one of uefiVM.
func (j *releasedJob) verify() error {
	r := &backupRun{poolRun: j.u.poolRun}
	restore := func(id, name string) error {
		return r.restore(jobName, v1.TargetRestore{Backup: id, Name: name, Pool: "main", Local: true})
	}
	for i, b := range j.backups {
		var blocks bytes.Buffer
		writer, uefi := fmt.Sprint("job-writer-", i), fmt.Sprint("job-uefi-", i)
		err := inOrder(
			func() error { return restore(b.writer, writer) },
			func() error { return r.download(writer, 0, &blocks) },
			func() error { return restore(b.uefi, uefi) },
			func() error { return r.compare(uefi, 0, uefiDisk()) },
		)
		if err != nil {
			return fmt.Errorf("backup %d: %w", i+1, err)
		}
		if found := newestBlock(blocks.Bytes()); found < b.firstBlock || found > b.lastBlock {
			return fmt.Errorf("%s has block %d, not one of %d to %d", b.writer, found, b.firstBlock, b.lastBlock)
		}
	}
	return inOrder(
		func() error { return r.await(r.at)(r.at.Backups().Verify(r.ctx, jobName, clusterVM)) },
		func() error { return r.await(r.at)(r.at.Backups().Verify(r.ctx, jobName, uefiVM)) },
		func() error { return r.at.Power(r.ctx, "job-uefi-0", v1.ActionStart) },
		func() error { return j.u.checkStart(r.at, "job-uefi-0", j.backups[0].starts+1) },
	)
}
