package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/control/backup/repository"
	qemutests "ringo/qemu-tests"
)

// backupBytes is the amount of data to back up. It is more than one pack of the
// repository.
const backupBytes = 20 << 20

// management is the load that runs beside a guest: API requests, one backup by
// SFTP, and repeated scrubs of a mirror.
type management struct {
	node          *qemutests.Managed
	lists, scrubs int
}

func errorOf[T any](_ T, err error) error { return err }

// makePool makes the mirror, and a volume with random data on it.
func (m *management) makePool(ctx context.Context) error {
	n, data := m.node, make([]byte, backupBytes)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	return errors.Join(
		errorOf(n.Pools().Create(ctx, v1.NewClusterPool{Name: "main", LUNs: []string{"nvme1n1", "nvme2n1"}})),
		n.Upload(ctx, "main/data", bytes.NewReader(data), backupBytes, nil))
}

// prepare makes the pool, a stopped VM that has the volume, and its backup job.
func (m *management) prepare(ctx context.Context, server *sftpServer) error {
	n := m.node
	key, err := repository.NewKey()
	later := time.Now().UTC().Add(12 * time.Hour).Format("15:04")
	return errors.Join(err,
		m.makePool(ctx),
		errorOf(n.VMs().Create(ctx, v1.Definition{Name: "data", Memory: 64 << 20, VCPUs: 1, Firmware: "bios", Disks: []v1.DefinedDisk{{Volume: "main/data"}}})),
		errorOf(n.Secrets().Set(ctx, "recovery-key", key)),
		errorOf(n.Secrets().Set(ctx, "sftp", server.password)),
		errorOf(n.Backups().PutTarget(ctx, "sftp", v1.BackupTarget{Name: "sftp", URL: server.url(), Secret: "sftp", HostKey: server.hostKey})),
		errorOf(n.Backups().PutJob(ctx, "job", v1.BackupJob{Name: "job", Target: "sftp", VMs: []string{"data"}, At: []string{later}})))
}

// run lists all VMs at each tick, until the backup has ended.
func (m *management) run(ctx context.Context, ticks <-chan struct{}) error {
	if _, err := m.node.Backups().Run(ctx, "job", nil); err != nil {
		return err
	}
	for range ticks {
		if _, err := client.Get[[]v1.VM](ctx, m.node.Client, "/v1/vms"); err != nil {
			return err
		}
		m.lists++
		if m.lists%3 != 1 {
			continue
		}
		done, err := m.backedUp(ctx)
		if err = errors.Join(err, m.keepScrubbing(ctx)); done || err != nil {
			return err
		}
	}
	return errors.New("the guest's console has ended")
}

func (m *management) backedUp(ctx context.Context) (bool, error) {
	all, err := m.node.Backups().Status(ctx)
	for _, s := range all {
		if s.Error != "" {
			return false, fmt.Errorf("the backup: %s", s.Error)
		} else if s.VM == "data" && s.Last != "" {
			return true, nil
		}
	}
	return false, err
}

func (m *management) keepScrubbing(ctx context.Context) error {
	p, err := m.node.Pools().Get(ctx, "main")
	if err != nil || p.Integrity.Scrub.State == v1.ScrubRunning {
		return err
	}
	m.scrubs++
	return errorOf(m.node.Pools().Scrub(ctx, "main", v1.ScrubRequest{}))
}
