package server_test

import (
	"net/http"
	"testing"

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
func (s *site) backUp(vm string) {
	t := s.t
	key, err := repository.NewKey()
	require.NoError(t, err)
	for name, value := range map[string]string{"s3": servertest.TargetCredentials, "recovery-key": key} {
		_, err := s.As("ann").Secrets().Set(t.Context(), name, value)
		require.NoError(t, err)
	}
	require.NoError(t, s.do(http.MethodPut, "/v1/backup-targets/offsite", v1.BackupTarget{URL: "s3://s3.example.com/bucket", Secret: "s3"}, nil))
	require.NoError(t, s.do(http.MethodPut, "/v1/backup-jobs/nightly", v1.BackupJob{Target: "offsite", VMs: []string{vm}, At: []string{"02:00"}}, nil))
	backups := s.As("ann").Backups()
	_, err = backups.Run(t.Context(), "nightly", []string{vm})
	require.NoError(t, err)
	eventually(t, "the VM has a backup", func() bool {
		all, err := backups.StatusOf(t.Context(), vm)
		return err == nil && len(all) == 1 && all[0].State == v1.BackupOK
	})
}
