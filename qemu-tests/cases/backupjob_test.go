package cases

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"ringo/api/v1"
	"ringo/control/backup/repository"
	qt "ringo/qemu-tests"
	"ringo/testkit/s3test"
	"ringo/testkit/smbtest"
	"ringo/testkit/sshtest"
	"ringo/testkit/targettest"
)

// TestBackupJobs: a node backs up a Linux guest to SeaweedFS by TLS, with object locks, and to OpenSSH. From
// each it restores a full backup of the running guest, and an incremental one of the stopped guest, also live.
func TestBackupJobs(t *testing.T) {
	schedule(t)
	const host = "10.0.2.2" // QEMU leads it to loopback
	s3, ssh := s3test.Start(t, lab.Build), sshtest.Start(t, lab.Build)
	s3.Bucket("backups", true)
	targets := []v1.BackupTarget{
		{Name: "s3", URL: "s3://" + host + ":" + s3.Port + "/backups", Secret: "s3", CA: s3.CA, Lock: "1d"},
		{Name: "sftp", URL: ssh.URL(host, "backups"), Secret: "sftp", HostKey: ssh.HostKey},
	}
	testBackupJobs(t, "backup-jobs", targets, map[string]string{"s3": s3test.Secret, "sftp": ssh.Key})
}

// TestBackupJobsToSamba does the same with an encrypted share.
func TestBackupJobsToSamba(t *testing.T) {
	schedule(t)
	target := v1.BackupTarget{Name: "smb", URL: smbtest.Start(t, lab.Build).URL("10.0.2.2", "secret/backups"), Secret: "smb"}
	testBackupJobs(t, "backup-jobs-smb", []v1.BackupTarget{target}, map[string]string{"smb": smbtest.Password})
}

// TestBackupJobsToGanesha does the same with NFS-Ganesha.
func TestBackupJobsToGanesha(t *testing.T) {
	schedule(t)
	nas, err := targettest.StartNAS(lab.Build, t.TempDir(), "512M")
	if errors.Is(err, targettest.ErrNoVM) {
		t.Skip(err)
	} else if err != nil {
		t.Fatal(err)
	}
	defer nas.Close()
	if err := nas.Run("ganesha /srv/data"); err != nil {
		t.Fatal(err)
	}
	url := "nfs://" + strings.Replace(nas.Portals[0], "127.0.0.1", "10.0.2.2", 1) + "/srv/data/backups"
	testBackupJobs(t, "backup-jobs-nfs", []v1.BackupTarget{{Name: "nfs", URL: url}}, map[string]string{})
}

func testBackupJobs(t *testing.T, name string, targets []v1.BackupTarget, secrets map[string]string) {
	key, err := repository.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	secrets["recovery-key"] = key
	s := backupNode(name, func(r *backupRun) error {
		if err := r.prepare(secrets); err != nil {
			return err
		}
		for _, target := range targets {
			if err := r.useTarget(target); err != nil {
				return fmt.Errorf("target %s: %w", target.Name, err)
			}
		}
		return nil
	})
	s.Forbid = []string{s3test.SecretKey, "AGE-SECRET-KEY-1", "PRIVATE KEY"}
	report(t, lab.Run(t.Context(), s, uint64(rand.Uint32())))
}

// backupNode is the machine of a backupRun.
func backupNode(name string, manage func(*backupRun) error) qt.Case {
	return qt.Case{
		Name: name, SMP: 2, Memory: "1G", Timeout: 20 * time.Minute, Exit: qt.Killed, Files: nodeFiles(), Args: nodeDisks(),
		Config: `
node: {name: "{node}", state: nvme0n1}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]
pools: [{name: main, device: nvme1n1}]
`,
		Manage: func(ctx context.Context, nodes []*qt.Managed) error {
			return manage(&backupRun{ctx: ctx, nodes: nodes, at: nodes[0]})
		},
	}
}

// backupRun has a guest that writes numbered blocks to its first disk. Its second disk has random data.
type backupRun struct {
	poolRun
	data []byte
}

// inOrder runs steps until one fails.
func inOrder(steps ...func() error) error {
	for i, step := range steps {
		if err := step(); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return nil
}

func (r *backupRun) prepare(secrets map[string]string) error {
	ctx, n := r.ctx, r.at
	r.data = make([]byte, 18<<20) // more than a pack
	_, _ = rand.NewChaCha8([32]byte{3}).Read(r.data)
	vm := guestOn(clusterVM, v1.DefinedDisk{Volume: "main/web"}, "durable")
	vm.Disks = append(vm.Disks, v1.DefinedDisk{Volume: "main/data"})
	return inOrder(
		func() error { return n.AwaitAPI(ctx) },
		func() error { return n.Volumes().CreatePool(ctx, "main", v1.NewPool{}) },
		func() error { return n.Volumes().Create(ctx, "main/web", 8<<20) },
		func() error { return n.Upload(ctx, "main/data", bytes.NewReader(r.data), int64(len(r.data)), nil) },
		func() error { return errorOf(n.VMs().Create(ctx, vm)) },
		func() (err error) {
			for name, value := range secrets {
				err = errors.Join(err, errorOf(n.Secrets().Set(ctx, name, value)))
			}
			return err
		},
		func() error { return r.start(0) },
	)
}

func errorOf[T any](_ T, err error) error { return err }

// useTarget begins and ends with a running guest.
func (r *backupRun) useTarget(target v1.BackupTarget) error {
	ctx, n, name := r.ctx, r.at, target.Name
	job := v1.BackupJob{Name: name, Target: name, VMs: []string{clusterVM}, At: []string{time.Now().UTC().Add(12 * time.Hour).Format("15:04")}, KeepLast: 2}
	var live, stopped v1.Backup
	var flushed int
	var blocks, restored bytes.Buffer
	return inOrder(
		func() error { return errorOf(n.Backups().PutTarget(ctx, name, target)) },
		func() error { return errorOf(n.Backups().PutJob(ctx, name, job)) },
		func() (err error) {
			flushed = r.flushed
			live, err = r.backUp(name)
			return err
		},
		r.works,
		func() error { return n.Power(ctx, clusterVM, v1.ActionStop) },
		func() error { return r.download(clusterVM, 0, &blocks) },
		func() (err error) {
			if stopped, err = r.backUp(name); err == nil && (stopped.Disks[0].Stored == 0 || stopped.Disks[1].Stored != 0) {
				err = fmt.Errorf("the second backup has not stored just the changes: %+v", stopped.Disks)
			}
			return err
		},
		func() error { return r.restore(name, v1.TargetRestore{Backup: stopped.ID, Name: "copy-" + name}) },
		func() error {
			return errors.Join(r.compare("copy-"+name, 0, blocks.Bytes()), r.compare("copy-"+name, 1, r.data))
		},
		func() error { return r.restoreLive(name, stopped.ID, newestBlock(blocks.Bytes())) },
		func() error { return r.restore(name, v1.TargetRestore{Backup: live.ID, Replace: true}) },
		func() error { return r.download(clusterVM, 0, &restored) },
		func() error { return r.startFrom(restored.Bytes(), flushed, blocks.Bytes()) },
	)
}

// startFrom starts the guest on a restored disk. That must have the block that was flushed before its backup, and must be
// older than a later copy of the disk.
func (r *backupRun) startFrom(restored []byte, flushed int, laterCopy []byte) error {
	found, later := newestBlock(restored), newestBlock(laterCopy)
	if found < flushed || found >= later {
		return fmt.Errorf("the backup has block %d; the guest had flushed %d before it, and %d after it", found, flushed, later)
	}
	return r.start(found)
}

// restoreLive has the guest verify its disk and go on from a block, while it is restored. It ends with a stopped guest.
func (r *backupRun) restoreLive(target, id string, block int) error {
	r.flushed = block
	return inOrder(
		func() error { return r.restore(target, v1.TargetRestore{Backup: id, Replace: true, Live: true}) },
		func() error { return r.at.AwaitOutput(r.ctx, clusterVM, fmt.Sprintf(`RINGO-RESUMED %d\.`, block)) },
		r.works,
		func() error {
			return r.until("the live restore ends", func() bool {
				v, err := r.at.VMs().Get(r.ctx, clusterVM)
				return err == nil && v.Restore == nil
			})
		},
		r.works,
		func() error { return r.at.Power(r.ctx, clusterVM, v1.ActionStop) },
		func() error { return r.compare(clusterVM, 1, r.data) },
	)
}

// newestBlock returns the highest number on the guest's first disk.
func newestBlock(disk []byte) (number int) {
	const stride = 512 << 10 // of the guest's check
	for slot := range slices.Chunk(disk, stride) {
		number = max(number, int(binary.LittleEndian.Uint64(slot)))
	}
	return number
}

// start has the guest verify its disk, and go on from a block. The console still has the lines of earlier starts.
func (r *backupRun) start(block int) error {
	r.flushed = block
	return inOrder(
		func() error { return r.at.Power(r.ctx, clusterVM, v1.ActionStart) },
		func() error { return r.at.AwaitOutput(r.ctx, clusterVM, fmt.Sprintf(`RINGO-RESUMED %d\.`, block)) },
		r.works,
	)
}

// backUp runs a job, and returns the guest's new backup.
func (r *backupRun) backUp(job string) (v1.Backup, error) {
	made, err := r.runJob(job, clusterVM)
	if err != nil {
		return v1.Backup{}, err
	}
	if len(made[0].Disks) != 2 {
		err = fmt.Errorf("the backup lacks a disk: %+v", made[0])
	}
	return made[0], err
}

// runJob runs the job that is named like its target, and returns the new backups of some VMs.
func (r *backupRun) runJob(job string, vms ...string) (made []v1.Backup, err error) {
	api := r.at.Backups()
	if _, err := api.Run(r.ctx, job, nil); err != nil {
		return nil, err
	}
	last := map[string]string{}
	waited := r.until("the job ends", func() bool {
		var all []v1.BackupStatus
		all, err = api.Status(r.ctx)
		for _, s := range all {
			if s.Job != job {
				continue
			} else if s.Error != "" {
				err = fmt.Errorf("%s: %s", s.VM, s.Error)
			} else if s.Requested {
				return false
			}
			last[s.VM] = s.Last
		}
		return true
	})
	if err = errors.Join(waited, err); err != nil {
		return nil, err
	}
	for _, vm := range vms {
		all, err := api.List(r.ctx, job, vm)
		i := slices.IndexFunc(all, func(b v1.Backup) bool { return b.ID == last[vm] })
		if i < 0 {
			return nil, errors.Join(err, fmt.Errorf("the target lacks the backup %q of %s: %+v", last[vm], vm, all))
		}
		made = append(made, all[i])
	}
	return made, nil
}

func (r *backupRun) restore(target string, how v1.TargetRestore) error {
	return r.await(r.at)(r.at.Backups().Restore(r.ctx, target, how))
}

func (r *backupRun) download(vm string, disk int, to *bytes.Buffer) error {
	v, err := r.at.VMs().Get(r.ctx, vm)
	if err != nil {
		return err
	}
	return r.at.Download(r.ctx, v.Definition.Disks[disk].Volume, to, nil)
}

func (r *backupRun) compare(vm string, disk int, want []byte) error {
	var got bytes.Buffer
	err := r.download(vm, disk, &got)
	if err == nil && !bytes.Equal(got.Bytes(), want) {
		err = fmt.Errorf("disk %d of %s differs from what was backed up", disk, vm)
	}
	return err
}
