package web_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/control/backup/repository"
	"ringo/control/backup/target/targettest"
	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

// TestBackupJobs goes from a new target to a restored VM, and to damage.
func TestBackupJobs(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	bucket := targettest.NewMemory()
	s := servertest.InstallForBackups(t).Add(servertest.Name, withPage(t), servertest.WithTarget(bucket))
	c := s.As("ann")
	data := fillVolume(t, c, "main/data")
	p := logIn(t, s)
	p.Click("Backups")
	p.Click("New target")
	p.Fill("Name", "offsite")
	p.Fill("Server", "s3.example.com")
	p.Fill("Bucket", "bucket")
	p.Fill("Access key", "wrong")
	p.Fill("Secret key", "password")
	key, err := os.ReadFile(p.Download(func() { p.Click("Make a new key") }))
	require.NoError(t, err)
	require.NoError(t, repository.CheckKey(string(key)))
	p.Click("dialog .main")
	p.See("Store the recovery key first")
	p.Click("I have stored the recovery key")
	p.Click("dialog .main")
	p.See("access denied")
	secrets, err := c.Secrets().List(t.Context())
	require.NoError(t, err)
	require.Empty(t, secrets, "after a refused target")
	accessKey, secretKey, _ := strings.Cut(servertest.TargetCredentials, ":")
	p.Fill("Access key", accessKey)
	p.Fill("Secret key", secretKey)
	submit(p)

	p.Click("New job")
	p.Fill("Name", "nightly")
	p.Click("dialog [aria-label='VMs: demo']")
	p.Fill("Notes of each backup", "<b>{{vm}}</b> by {{job}}")
	submit(p)
	p.See("7 daily, 4 weekly")
	p.Click("Back up demo by nightly now")
	p.See("100 % of the data")
	p.See("no job takes it")
	p.Click("main td a[href$='demo/backups']")
	p.Click("Overview")
	p.See("Last verified")
	p.Click("Back up")
	p.See("nightly, to offsite") // and not the download
	p.Click("Cancel")
	p.Click(`nav a[href="#/backups"]`)
	p.Click("Browse")
	p.Click("main td a[href$=demo]")
	p.See("<b>demo</b> by nightly")
	p.Click("Notes")
	p.Fill("Notes", "keep for the audit")
	submit(p)
	p.See("keep for the audit")
	p.Click("Restore")
	p.Fill("Name", "copy")
	p.Click("dialog .main")
	p.See("copy is restored")
	requireContent(t, c, "main/copy-data", data)
	p.Click("dialog .main")

	p.Click("Restore")
	p.Fill("Name", "live")
	p.Click("Start it at once, and fetch its disks while it runs")
	p.Click("dialog .main")
	p.See("live runs, and is being restored")
	p.Click("dialog .main")

	p.Click("One disk")
	p.Click("dialog .main")
	p.See("The disk is restored as main/data-2")
	requireContent(t, c, "main/data-2", data)
	p.Click("dialog .main")
	p.Click("Keep")
	p.See("Release")
	bucket.Damage(bucket.Names("packs")[0], nil)
	p.Click("Verify")
	p.See("damaged: ")
}
