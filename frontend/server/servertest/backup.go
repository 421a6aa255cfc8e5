package servertest

import (
	"errors"
	"testing"

	"ringo/control/backup/target"
	"ringo/control/backup/target/targettest"
	"ringo/frontend/server"
)

// TargetCredentials are the credentials that the bucket of WithTarget accepts.
const TargetCredentials = "backup-user:backup-password"

// WithTarget has each URL of a backup target lead to a bucket in memory.
func WithTarget(bucket *targettest.Memory) func(*server.Config) {
	return func(c *server.Config) {
		c.OpenTarget = func(t target.Config) (target.Store, error) {
			if t.Secret != TargetCredentials {
				return nil, errors.New("access denied")
			}
			return bucket, t.Check()
		}
	}
}

// InstallForBackups makes an installation whose nodes have the host memory for a backup and a restore at once.
func InstallForBackups(t testing.TB) *Installation {
	i := Install(t)
	i.Memory = 256 << 20
	return i
}
