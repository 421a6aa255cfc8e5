package server_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/backup/repository"
	"ringo/control/backup/target/targettest"
	"ringo/control/vm/vms"
	"ringo/frontend/server/servertest"
	"ringo/internal/release"
)

// backupLab has the target offsite. oli owns the VMs with the tag lab.
type backupLab struct {
	t            *testing.T
	nodes        []*servertest.Site
	admin, owner *client.Client
	// add starts another node that reaches the target. It is in no cluster.
	add func(name string) *servertest.Site
}

// onBackupLab runs a test at a level, on one node or on a cluster of several.
func onBackupLab(t *testing.T, level release.Level, nodes []string, test func(*testing.T, *backupLab)) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		i.Memory, i.Level = 256*mib, level
		l := &backupLab{t: t}
		target := servertest.WithTarget(targettest.NewMemory())
		l.add = func(name string) *servertest.Site { return i.AddMember(name, target) }
		if len(nodes) == 1 {
			l.nodes = []*servertest.Site{l.add(nodes[0])}
		} else {
			r := i.NewRack()
			r.Serve = target
			l.nodes = r.AddCluster(i, nodes...)
		}
		l.admin = l.nodes[0].As("ann")
		succeeds(t)(l.admin.Access().ChangeUser(t.Context(), "oli", v1.UserChange{Role: v1.RoleOwn, Tags: "lab"}))
		l.owner = l.nodes[0].As("oli")
		key, err := repository.NewKey()
		require.NoError(t, err)
		for name, value := range map[string]string{"s3": servertest.TargetCredentials, "recovery-key": key} {
			_, err := l.admin.Secrets().Set(t.Context(), name, value)
			require.NoError(t, err)
		}
		offsite := v1.BackupTarget{URL: "s3://s3.example.com/bucket", Secret: "s3"}
		require.NoError(t, l.admin.Do(t.Context(), http.MethodPut, "/v1/backup-targets/offsite", "", offsite, nil))
		test(t, l)
	})
}

// define makes a VM with a new volume that holds poolData.
func (l *backupLab) define(node int, name, volume, more string) {
	l.t.Helper()
	(&rack{t: l.t}).upload(l.nodes[node].As("ann"), "main/"+volume)
	text := fmt.Sprintf("{name: %s, memory: 8M, kernel: talk, tags: lab, nics: [{network: lan}], disks: [{volume: main/%s}], %s}", name, volume, more)
	require.NoError(l.t, l.nodes[node].Node.Editor.Define(name, []byte(text), ""))
}

func (l *backupLab) get(name string) v1.VM {
	l.t.Helper()
	v, err := l.admin.VMs().Get(l.t.Context(), name)
	require.NoError(l.t, err)
	return v
}

func (l *backupLab) rename(node int, from, to string) {
	l.t.Helper()
	c := l.nodes[node].As("ann")
	completes(l.t, c)(c.VMs().Rename(l.t.Context(), from, client.Any, to))
	time.Sleep(15 * time.Second)
}

func (l *backupLab) remove(name string) {
	l.t.Helper()
	_, err := l.admin.VMs().DeleteWithDisks(l.t.Context(), name, client.Any, v1.DeleteWithDisks{})
	require.NoError(l.t, err)
}

// job defines the job nightly. Without names it takes the VMs with the tag lab.
func (l *backupLab) job(keepLast int, names ...string) {
	l.t.Helper()
	j := v1.BackupJob{Target: "offsite", VMs: names, At: []string{"02:00"}, KeepLast: keepLast, Settings: new(false)}
	if len(names) == 0 {
		j.Tags = []string{"lab"}
	}
	_, err := l.admin.Backups().PutJob(l.t.Context(), "nightly", j)
	require.NoError(l.t, err)
}

// run runs the job, which has to succeed for all VMs that exist.
func (l *backupLab) run() v1.BackupsRequested {
	l.t.Helper()
	queued, err := l.admin.Backups().Run(l.t.Context(), "nightly", nil)
	require.NoError(l.t, err)
	time.Sleep(time.Minute)
	all, err := l.admin.Backups().Status(l.t.Context())
	require.NoError(l.t, err)
	require.Len(l.t, all, len(queued.VMs))
	for _, x := range all {
		require.Equal(l.t, v1.BackupOK, x.State, x)
	}
	return queued
}

// backupsOf lists a VM's own backups as a user sees them, the newest first.
func (l *backupLab) backupsOf(c *client.Client, name string) []v1.Backup {
	l.t.Helper()
	all, err := c.VMs().Backups(l.t.Context(), name)
	require.NoError(l.t, err)
	return all
}

func (l *backupLab) onTarget(name string) []v1.Backup {
	l.t.Helper()
	all, err := l.admin.Backups().List(l.t.Context(), "offsite", name)
	require.NoError(l.t, err)
	return all
}

func (l *backupLab) restore(q v1.TargetRestore) (notes string) {
	l.t.Helper()
	return completes(l.t, l.admin)(l.admin.Backups().Restore(l.t.Context(), "offsite", q))
}

// requireIncremental checks that the last run has read no data of a VM.
func (l *backupLab) requireIncremental(name string) {
	l.t.Helper()
	newest := l.backupsOf(l.admin, name)[0]
	var tasks []v1.Task
	require.NoError(l.t, l.admin.Do(l.t.Context(), http.MethodGet, "/v1/tasks", "", nil, &tasks))
	require.Contains(l.t, fmt.Sprint(tasks), newest.ID+", 0.0 MiB read")
	require.Zero(l.t, newest.Disks[0].Stored)
}

// guestIdentity returns the ID, the UUID, the MAC address and autostart.
func guestIdentity(v v1.VM) []any {
	return []any{v.ID, v.Definition.UUID, v.Definition.NICs[0].MAC, v.Definition.Autostart}
}

func requireStrangers(t *testing.T, a, b v1.VM) {
	t.Helper()
	for i, value := range guestIdentity(a)[:3] {
		require.NotEqual(t, value, guestIdentity(b)[i])
	}
}

func TestARenamedVMKeepsItsBackupsAndItsJob(t *testing.T) {
	onBackupLab(t, release.Newest, []string{"a"}, func(t *testing.T, l *backupLab) {
		l.define(0, "web", "web", "")
		l.job(2, "web")
		l.run()
		l.rename(0, "web", "shop")
		l.define(0, "web", "later", "")
		require.Len(t, l.backupsOf(l.owner, "shop"), 1)
		require.Len(t, l.onTarget("shop"), 1)
		require.False(t, l.get("shop").LastBackup.IsZero())
		require.Empty(t, l.backupsOf(l.admin, "web"))
		require.True(t, l.get("web").LastBackup.IsZero())
		jobs, err := l.admin.Backups().Jobs(t.Context())
		require.NoError(t, err)
		require.Equal(t, []string{"shop"}, jobs[0].VMs)

		require.Equal(t, []string{"shop"}, l.run().VMs)
		l.requireIncremental("shop")
		l.run()
		all := l.backupsOf(l.owner, "shop")
		require.Len(t, all, 2, "the job prunes across the rename")
		require.Equal(t, []string{"shop", l.get("shop").ID}, []string{all[1].VM, all[1].VMID})
		require.Contains(t, completes(t, l.admin)(l.admin.Backups().Verify(t.Context(), "offsite", "shop")), "2 backups")
	})
}

func TestARestoreInPlaceKeepsTheIdentityAfterARename(t *testing.T) {
	onBackupLab(t, release.Newest, []string{"a"}, func(t *testing.T, l *backupLab) {
		l.define(0, "web", "web", "")
		l.job(0, "web")
		l.run()
		id := l.onTarget("web")[0].ID
		l.rename(0, "web", "shop")
		l.define(0, "web", "later", "")
		before, namesake := guestIdentity(l.get("shop")), l.get("web").Version
		require.Equal(t, true, before[3])
		for _, q := range []v1.TargetRestore{{Backup: id, Name: "shop"}, {Backup: id}, {Backup: "shop"}} {
			q.Replace = true
			require.Contains(t, l.restore(q), "is in the trash")
			require.Equal(t, before, guestIdentity(l.get("shop")))
		}
		completes(t, l.owner)(l.owner.VMs().RestoreInPlace(t.Context(), "shop", v1.RestoreInPlace{}))
		require.Equal(t, before, guestIdentity(l.get("shop")))

		_, err := l.admin.Backups().Restore(t.Context(), "offsite", v1.TargetRestore{Backup: id, Name: "web", Replace: true})
		require.ErrorContains(t, err, "now called shop")
		require.Equal(t, namesake, l.get("web").Version)
	})
}

func TestARestoreBesideTheOriginalIsNoTwin(t *testing.T) {
	onBackupLab(t, release.Newest, []string{"a", "b"}, func(t *testing.T, l *backupLab) {
		l.define(1, "web", "web", "")
		l.job(0, "web")
		l.run()
		l.rename(1, "web", "shop")
		original := l.get("shop")
		id := l.onTarget("shop")[0].ID
		require.Contains(t, l.restore(v1.TargetRestore{Backup: id}), "since the VM shop has")
		requireStrangers(t, original, l.get("web"))
		require.False(t, l.get("web").Definition.Autostart)

		l.restore(v1.TargetRestore{Backup: id, Name: "twin", NewIdentity: new(false)})
		twin := l.get("twin")
		require.Equal(t, guestIdentity(original)[1:3], guestIdentity(twin)[1:3], "that was asked for")
		require.NotEqual(t, original.ID, twin.ID)
		require.Empty(t, l.backupsOf(l.admin, "twin"))

		text := "{name: forged, memory: 8M, kernel: talk}"
		require.NoError(t, l.admin.Exports().Restore(t.Context(), v1.RestoreVM{Name: "forged", Text: text, Identity: original.Identity()}))
		require.NotEqual(t, original.ID, l.get("forged").ID)
	})
}

func TestADeletedVMsBackupsPassOnlyToItsRestore(t *testing.T) {
	onBackupLab(t, release.Newest, []string{"a"}, func(t *testing.T, l *backupLab) {
		l.define(0, "payroll", "payroll", "")
		l.define(0, "web", "web", "")
		l.job(1, "payroll", "web")
		l.run()
		original := l.get("payroll")
		l.remove("payroll")

		l.define(0, "payroll", "later", "uuid: "+original.Definition.UUID)
		require.Empty(t, l.backupsOf(l.owner, "payroll"))
		_, err := l.owner.VMs().RestoreInPlace(t.Context(), "payroll", v1.RestoreInPlace{})
		refused(t, http.StatusNotFound, err)
		queued := l.run()
		require.Equal(t, [][]string{{"web"}, {"payroll"}}, [][]string{queued.VMs, queued.Missing})
		jobs, err := l.admin.Backups().Jobs(t.Context())
		require.NoError(t, err)
		_, err = l.admin.Backups().PutJob(t.Context(), "nightly", jobs[0])
		require.NoError(t, err)
		require.Equal(t, []string{"payroll"}, l.run().Missing, "storing the job again changes nothing")
		l.remove("payroll")

		l.restore(v1.TargetRestore{Backup: "payroll", NewIdentity: new(true)})
		requireStrangers(t, original, l.get("payroll"))
		l.remove("payroll")
		l.restore(v1.TargetRestore{Backup: "payroll"})
		require.Equal(t, guestIdentity(original), guestIdentity(l.get("payroll")))
		require.Empty(t, l.run().Missing)
		require.Len(t, l.onTarget("payroll"), 1, "the job goes on with its series")
	})
}

func TestNamesakesOnTwoNodesHaveTheirOwnBackups(t *testing.T) {
	onBackupLab(t, release.Newest, []string{"a", "b"}, func(t *testing.T, l *backupLab) {
		l.define(0, "db", "db", "")
		l.define(1, "db", "db", "")
		l.job(1, "db")
		l.run()
		require.Len(t, l.onTarget("db"), 2)
		l.rename(1, "db", "other-db")
		require.False(t, l.get("db").LastBackup.IsZero())
		require.ElementsMatch(t, []string{"db", "other-db"}, l.run().VMs)
		require.Len(t, l.onTarget("db"), 2, "the job keeps one of each")
		require.Len(t, l.backupsOf(l.admin, "db"), 1)
		require.Len(t, l.onTarget("other-db"), 1)
	})
}

func TestOldBackupsStayWithTheirVMsThroughTheFinalization(t *testing.T) {
	onBackupLab(t, release.Level04, []string{"a"}, func(t *testing.T, l *backupLab) {
		derived := "uuid: " + vms.UUIDOf(&v1.Definition{Name: "payroll"})
		require.Equal(t, "uuid: "+backup.DerivedUUID("payroll"), derived)
		l.define(0, "web", "web", "")
		l.define(0, "db", "db", "")
		l.define(0, "gone", "gone", "")
		l.define(0, "payroll", "payroll", derived)
		l.job(2)
		l.run()
		for _, name := range []string{"db", "gone", "payroll"} {
			l.remove(name)
		}
		l.define(0, "db", "later-db", "")
		l.define(0, "payroll", "later-payroll", derived)
		require.Empty(t, l.backupsOf(l.owner, "payroll"))
		l.job(2, "web", "db", "payroll")
		l.run()
		require.Empty(t, l.get("web").ID)

		_, err := l.admin.Cluster().Finalize(t.Context(), v1.Finalize{})
		require.NoError(t, err)
		l.rename(0, "web", "shop") // before the scheduler has seen the IDs
		require.False(t, l.get("shop").LastBackup.IsZero())
		require.Len(t, l.backupsOf(l.owner, "shop"), 2)
		require.Len(t, l.backupsOf(l.owner, "db"), 1)
		require.Empty(t, l.backupsOf(l.owner, "payroll"))
		l.define(0, "gone", "later-gone", "")
		require.Empty(t, l.backupsOf(l.admin, "gone"))
		l.remove("gone")

		require.ElementsMatch(t, []string{"shop", "db", "payroll"}, l.run().VMs)
		for _, name := range []string{"shop", "db", "payroll"} {
			l.requireIncremental(name)
		}
		require.Len(t, l.backupsOf(l.owner, "payroll"), 1)
		l.run()
		for name, count := range map[string]int{"shop": 2, "db": 3, "payroll": 3, "gone": 1} {
			require.Len(t, l.onTarget(name), count, "%s: the job prunes old backups, but not those of earlier VMs", name)
		}

		l.restore(v1.TargetRestore{Backup: "gone"})
		require.NotEmpty(t, l.get("gone").ID)
		require.Len(t, l.backupsOf(l.owner, "gone"), 1)
	})
}

func TestAnHAVMKeepsItsBackupsThroughTheFinalizationAndARename(t *testing.T) {
	onBackupLab(t, release.Level04, []string{"a", "b", "c"}, func(t *testing.T, l *backupLab) {
		ctx := t.Context()
		_, err := l.admin.Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1"}})
		require.NoError(t, err)
		(&rack{t: t}).upload(l.admin, "tank/web")
		text := "{name: web, memory: 8M, kernel: talk, tags: lab, nics: [{network: lan}], disks: [{volume: tank/web}]}"
		require.NoError(t, l.nodes[0].Node.Editor.Define("web", []byte(text), ""))
		require.NoError(t, l.admin.VMs().Protect(ctx, "web", client.Any, v1.Protect{}))
		_, err = l.admin.VMs().Act(ctx, "web", client.Any, v1.ActionStart)
		require.NoError(t, err)
		l.job(0, "web")
		l.run()
		old := l.onTarget("web")[0].ID
		_, err = l.admin.Cluster().Finalize(ctx, v1.Finalize{})
		require.NoError(t, err)
		l.rename(0, "web", "shop")
		require.Equal(t, []string{"shop"}, l.run().VMs)
		all := l.backupsOf(l.owner, "shop")
		require.Len(t, all, 2)
		require.Zero(t, all[0].Disks[0].Stored)

		original := l.get("shop")
		l.restore(v1.TargetRestore{Backup: old})
		time.Sleep(5 * time.Second)
		requireStrangers(t, original, l.get("web"))
		l.remove("web")

		_, err = l.admin.VMs().Act(ctx, "shop", client.Any, v1.ActionStop)
		require.NoError(t, err)
		time.Sleep(5 * time.Second)
		l.restore(v1.TargetRestore{Backup: old, Replace: true})
		require.Equal(t, guestIdentity(original), guestIdentity(l.get("shop")))

		l.remove("shop")
		l.restore(v1.TargetRestore{Backup: old})
		time.Sleep(5 * time.Second)
		require.Equal(t, guestIdentity(original)[:3], guestIdentity(l.get("web"))[:3], "the later backup has the ID")
		require.True(t, l.get("web").Protected)
		require.Equal(t, []string{"web"}, l.run().VMs)
	})
}

func TestTheVMOfALostNodeIsRestoredUnderItsName(t *testing.T) {
	for name, replace := range map[string]bool{"plain": false, "with replace": true} {
		t.Run(name, func(t *testing.T) { restoreLostVM(t, replace) })
	}
}

func restoreLostVM(t *testing.T, replace bool) {
	onBackupLab(t, release.Level05, []string{"a", "b", "c"}, func(t *testing.T, l *backupLab) {
		l.define(1, "db", "db", "")
		l.job(3)
		time.Sleep(15 * time.Second)
		l.run()
		was := l.get("db")
		_, err := l.admin.Backups().Restore(t.Context(), "offsite", v1.TargetRestore{Backup: "db", Replace: replace})
		require.Error(t, err, "its node answers")

		l.nodes[1].Fail()
		time.Sleep(15 * time.Second)
		require.Contains(t, l.restore(v1.TargetRestore{Backup: "db", Replace: replace}), "takes the place of the VM db of the lost node b")
		require.Equal(t, guestIdentity(was), guestIdentity(l.get("db")))
		require.Equal(t, []string{"db@a:created"}, placements(t, l.nodes[2]))
		require.Len(t, l.backupsOf(l.owner, "db"), 1)
	})
}
