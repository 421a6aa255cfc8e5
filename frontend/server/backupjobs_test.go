package server_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/control/backup/repository"
	"ringo/control/backup/target/targettest"
	"ringo/frontend/server/servertest"
)

// backedUpSite has a VM of which a job has made a backup.
func backedUpSite(t *testing.T) *site {
	i := install(t)
	i.Memory = 256 * mib
	s := &site{i.Add("backed-up", servertest.WithTarget(targettest.NewMemory())), t}
	s.backUp("other")
	return s
}

// backUp has a new job back a VM up to the target offsite.
func (s *site) backUp(vm string, skipDisks ...string) {
	t := s.t
	key, err := repository.NewKey()
	require.NoError(t, err)
	for name, value := range map[string]string{"s3": servertest.TargetCredentials, "recovery-key": key} {
		_, err := s.As("ann").Secrets().Set(t.Context(), name, value)
		require.NoError(t, err)
	}
	require.NoError(t, s.do(http.MethodPut, "/v1/backup-targets/offsite", v1.BackupTarget{URL: "s3://s3.example.com/bucket", Secret: "s3"}, nil))
	require.NoError(t, s.do(http.MethodPut, "/v1/backup-jobs/nightly", v1.BackupJob{Target: "offsite", VMs: []string{vm}, SkipDisks: skipDisks, At: []string{"02:00"}}, nil))
	backups := s.As("ann").Backups()
	_, err = backups.Run(t.Context(), "nightly", []string{vm})
	require.NoError(t, err)
	eventually(t, "the VM has a backup", func() bool {
		all, err := backups.StatusOf(t.Context(), vm)
		return err == nil && len(all) == 1 && all[0].State == v1.BackupOK
	})
}

func TestAScheduledTestIsATaskOfItsJob(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := backedUpSite(t)
		require.NoError(t, s.do(http.MethodPut, "/v1/backup-jobs/nightly", v1.BackupJob{Target: "offsite", VMs: []string{"other"}, At: []string{"02:00"}, TestEvery: "7d"}, nil))
		time.Sleep(15 * time.Second)
		var tasks []v1.Task
		require.NoError(t, s.do(http.MethodGet, "/v1/tasks", nil, &tasks))
		i := slices.IndexFunc(tasks, func(x v1.Task) bool { return x.VM == "other" })
		require.NotEqual(t, -1, i, tasks)
		require.Contains(t, tasks[i].What, "backup job nightly: test backup other/")
		require.Empty(t, tasks[i].User)
	})
}

func TestARequestedBackupWaitsForAMigration(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		i.Memory = 256 * mib
		s := &site{i.Add("backed-up", servertest.WithTarget(targettest.NewMemory())), t}
		require.NoError(t, s.As("ann").Volumes().Create(t.Context(), "main/data", mib))
		s.backUp("demo")
		require.NoError(t, s.do(http.MethodPost, "/v1/vms/demo/start", nil, nil))
		v, err := s.Node.VMs.Find("demo")
		require.NoError(t, err)
		migration, err := v.StartMigration(nil)
		require.NoError(t, err)
		backups := s.As("ann").Backups()
		_, err = backups.Run(t.Context(), "nightly", []string{"demo"})
		require.NoError(t, err)
		status := func() []any {
			time.Sleep(15 * time.Second)
			all, err := backups.StatusOf(t.Context(), "demo")
			require.NoError(t, err)
			return []any{all[0].Requested, all[0].Error}
		}
		require.Equal(t, []any{true, ""}, status())
		require.NoError(t, migration.Abort())
		require.Equal(t, []any{false, ""}, status())
	})
}
