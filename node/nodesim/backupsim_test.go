package nodesim

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/backup/repository"
	"ringo/control/backup/target"
	"ringo/control/backup/target/targettest"
)

// catchUpTime is how long a job may take to back up all VMs once the faults are over. The longest wait is that
// after a VM's repeated failures.
const catchUpTime = 25 * time.Minute

// backupMemory is the memory of a node that makes backups.
const backupMemory = 256 * mib

type targetFault func(context.Context, targettest.Operation) error

// backupTarget is the S3 bucket of a world.
type backupTarget struct {
	bucket *targettest.Memory
	fault  atomic.Pointer[targetFault]
	// always applies beside fault, and outlasts it.
	always atomic.Pointer[targetFault]
	// silent, if set, is the end of a URL at which no request is answered.
	silent atomic.Pointer[string]
	// linked, if set, takes the place of bucket and its faults.
	linked target.Store
	// panicAt is the number of the operation that panics in each new client; 0 for none.
	panicAt atomic.Int32
}

// opener returns the access of one boot, which ends with its power.
func (t *backupTarget) opener(m *machine, b *boot) func(target.Config) (target.Store, error) {
	return func(c target.Config) (target.Store, error) {
		if t.linked != nil {
			return t.linked, nil
		}
		client := t.bucket.Client()
		client.SetFaults(targettest.Faults{Delay: 10 * latency, PanicAt: int(t.panicAt.Load()), Before: func(ctx context.Context, o targettest.Operation) (err error) {
			if silent := t.silent.Load(); silent != nil && strings.HasSuffix(c.URL, *silent) {
				return delayedBy(time.Minute, targettest.ErrVanished)(ctx, o)
			}
			if fault := t.fault.Load(); fault != nil {
				err = (*fault)(ctx, o)
			}
			if always := t.always.Load(); always != nil && err == nil {
				err = (*always)(ctx, o)
			}
			if m.up.Load() != b {
				return errors.New("the machine is off")
			}
			return err
		}})
		return client, nil
	}
}

func delayedBy(d time.Duration, err error) targetFault {
	return func(ctx context.Context, _ targettest.Operation) error {
		select {
		case <-time.After(d):
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// targetTrouble makes the target full, slow or silent, or takes it away.
func (w *world) targetTrouble(*machine) func() {
	faults := map[string]targetFault{
		"slow": delayedBy(time.Second, nil), "silent": delayedBy(targettest.HangTime, context.DeadlineExceeded), "gone": delayedBy(0, targettest.ErrVanished),
		"full": func(_ context.Context, o targettest.Operation) error {
			if o.Kind == targettest.Put {
				return targettest.ErrFull
			}
			return nil
		},
	}
	kind := pick(w, slices.Sorted(maps.Keys(faults)))
	fault := new(faults[kind])
	w.logf("the backup target is %s", kind)
	w.target.fault.Store(fault)
	return func() { w.target.fault.CompareAndSwap(fault, nil) }
}

// backupAuditor reads the target as a PC with the recovery key does.
type backupAuditor struct {
	*world
	key     string
	content map[string][]byte         // of the first disk, by the ID of each backup that was seen
	newest  map[string]*backup.Backup // by VM
	series  map[string]int            // how many backups each VM has in the series of its newest
}

// audit reads all complete backups. None may change, and a VM's newest one is never lost.
func (a *backupAuditor) audit() {
	ctx := a.t.Context()
	r, err := repository.Open(ctx, a.target.bucket.Clone(), a.key)
	if err != nil {
		a.failf("the repository: %v", err)
		return
	}
	all, bad, err := r.List(ctx)
	if err != nil || len(bad) > 0 {
		a.failf("the list of backups: %v, %v", err, bad)
	}
	newest := map[string]*backup.Backup{}
	for _, b := range all {
		newest[b.Name] = b
		if len(b.Disks()) == 0 {
			continue
		}
		d := &b.VM.Disks[0]
		got, err := io.ReadAll(io.NewSectionReader(r.Reader(ctx, b, d), 0, int64(d.Size)))
		if before, seen := a.content[b.ID]; err != nil || seen && !bytes.Equal(before, got) {
			a.failf("the backup %s is harmed: %v", b.ID, err)
		}
		a.content[b.ID] = got
	}
	for vm, b := range a.newest {
		if newest[vm] == nil || newest[vm].Made.Before(b.Made) {
			a.failf("the backup %s is gone, and there is no later one", b.ID)
		}
	}
	a.newest, a.series = newest, map[string]int{}
	for _, b := range all {
		if b.Job == newest[b.Name].Job {
			a.series[b.Name]++
		}
	}
}

// backUpThroughFaults runs a job with a short retention amid migrations, failovers and faults of its target.
// Afterwards the job must catch up by itself, and its incremental backups must equal the volumes.
func (a *poolAdmin) backUpThroughFaults() {
	const job = "/v1/backup-jobs/often"
	key, _ := repository.NewKey()
	auditor, guests := &backupAuditor{world: a.world, key: key, content: map[string][]byte{}}, a.guests[:3]
	definition := v1.BackupJob{Target: "offsite", Every: "5m", KeepLast: 2, VerifyWithin: "10m"}
	for _, g := range guests {
		definition.VMs = append(definition.VMs, g.name)
	}
	m := pick(a.world, a.machines)
	if err := errors.Join(
		a.ask(m, http.MethodPut, "/v1/secrets/s3", v1.NewSecret{Value: "user:password"}),
		a.ask(m, http.MethodPut, "/v1/secrets/recovery-key", v1.NewSecret{Value: key}),
		a.ask(m, http.MethodPut, "/v1/backup-targets/offsite", v1.BackupTarget{URL: "s3://s3.example.com/bucket", Secret: "s3"}),
		a.ask(m, http.MethodPut, job, definition),
	); err != nil {
		a.failf("without a fault: %v", err)
		return
	}
	for range steps {
		g, other := pick(a.world, guests), pick(a.world, a.machines)
		at := a.place(g)
		a.background(func() { _ = a.ask(at, http.MethodPost, job+"/runs", v1.BackupRun{VMs: []string{g.name}}) })
		time.Sleep(a.between(0, 400*latency))
		for range a.rand.IntN(3) {
			switch a.rand.IntN(4) {
			case 0:
				a.background(func() { _ = a.ask(at, http.MethodPost, "/v1/vms/"+g.name+"/move", v1.Move{To: other.name}) })
			case 1:
				a.inject(pick(a.world, []fault{a.powerLoss, a.isolation}), at, a.faultTime())
			default:
				a.inject(a.targetTrouble, at, a.faultTime())
			}
			time.Sleep(a.between(0, 100*latency))
		}
		time.Sleep(a.between(0, 10*time.Second))
		auditor.audit()
	}
	a.inTurn(a.recover, a.awaitWhole, func() { a.catchUp(auditor, guests) }, func() { a.rot(auditor, guests) })
	if err := a.ask(m, http.MethodDelete, job, nil); err != nil {
		a.failf("without a fault: %v", err)
	}
	time.Sleep(5 * time.Second)
}

// catchUp stops some VMs, and waits for their next scheduled backups.
func (a *poolAdmin) catchUp(auditor *backupAuditor, guests []*guest) {
	ctx, m := a.t.Context(), pick(a.world, a.machines)
	for _, g := range guests {
		if err := a.ask(m, http.MethodPost, "/v1/vms/"+g.name+"/stop", nil); err != nil {
			a.failf("without a fault: %v", err)
		}
	}
	time.Sleep(5 * time.Second)
	for stopped := time.Now(); ; time.Sleep(5 * time.Second) {
		all, err := m.api.Backups().Status(ctx)
		behind := func(s v1.BackupStatus) bool { return s.State != v1.BackupOK || s.Made.Before(stopped) }
		if err == nil && len(all) == len(guests)+1 && !slices.ContainsFunc(all, behind) { // with the settings
			break
		}
		if time.Since(stopped) > catchUpTime {
			a.failf("the backup job has not caught up after %v: %v, %+v", catchUpTime, err, all)
			return
		}
	}
	auditor.audit()
	for _, g := range guests {
		var volume bytes.Buffer
		newest := auditor.newest[g.name]
		if newest == nil {
			a.failf("%s has no backup", g.name)
		} else if err := m.api.Download(ctx, g.disk.Volume, &volume, nil); err != nil || !bytes.Equal(volume.Bytes(), auditor.content[newest.ID]) {
			a.failf("the backup %s differs from the volume: %v", newest.ID, err)
		}
		// A series that only a lost node knew of is not pruned.
		if kept := auditor.series[g.name]; kept > 2 {
			a.failf("%s has %d backups", g.name, kept)
		}
	}
}

// rot damages data that the last backup of a stopped VM needs, and the label. Unaided, the job must report that,
// and then make a backup that equals the volume.
func (a *poolAdmin) rot(auditor *backupAuditor, guests []*guest) {
	ctx := a.t.Context()
	m := pick(a.world, a.machines)
	g := pick(a.world, guests)
	bucket := a.target.bucket
	newest := auditor.newest[g.name]
	if newest == nil {
		return
	}
	bucket.Damage("ringo-backup.json", nil)
	flip := func(p []byte) []byte {
		p[len(p)/2] ^= 1
		return p
	}
	packs := bucket.Names("packs")
	i := slices.IndexFunc(packs, func(pack string) bool {
		trial := bucket.Clone()
		trial.Damage(pack, flip)
		r, err := repository.Open(ctx, trial, auditor.key)
		if err == nil {
			_, err = io.Copy(io.Discard, io.NewSectionReader(r.Reader(ctx, newest, &newest.VM.Disks[0]), 0, int64(newest.VM.Disks[0].Size)))
		}
		return errors.Is(err, backup.ErrDamaged)
	})
	if i < 0 { // the disk is empty
		return
	}
	a.logf("a bit of the backup of %s flips", g.name)
	bucket.Damage(packs[i], flip)
	for _, want := range []string{v1.BackupDamaged, v1.BackupOK} {
		for began := time.Now(); ; time.Sleep(20 * time.Second) {
			all, err := m.api.Backups().Status(ctx)
			if slices.ContainsFunc(all, func(s v1.BackupStatus) bool { return s.VM == g.name && s.State == want }) {
				break
			} else if time.Since(began) > catchUpTime {
				a.failf("after damage, the backups of %s have not become %s: %v, %+v", g.name, want, err, all)
				return
			}
		}
	}
	content := auditor.content[newest.ID]
	auditor.audit()
	if !bytes.Equal(content, auditor.content[auditor.newest[g.name].ID]) {
		a.failf("the backup of %s after its repair differs from the volume", g.name)
	}
}
