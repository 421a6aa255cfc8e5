package web_test

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/testkit/tier"
)

func TestBrowseFiles(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const odd = "<img src=x onerror=alert(1)>"
	helpers := &servertest.FileHelpers{}
	s := servertest.InstallForBackups(t).Add(servertest.Name, withPage(t), helpers.Option)
	c := s.As("ann")
	_, disk := servertest.DiskWithFiles(t, map[string]string{
		"etc/fstab": "/dev/mapper/vault /srv/secret ext4 defaults\n", "srv/secret/.keep": "", "srv/" + odd: "text", "srv/latin1-\xe4": "umlaut",
	})
	require.NoError(t, c.Upload(t.Context(), "main/data", bytes.NewReader(disk), int64(len(disk)), nil))
	task, err := c.Snapshots().Take(t.Context(), "demo", v1.NewSnapshot{Name: "monday"})
	require.NoError(t, err)
	require.NoError(t, c.Wait(t.Context(), task.ID, nil))

	p := logIn(t, s)
	p.Eval(`location.hash = "#/vms/demo/snapshots"`)
	p.Click("Browse the files of monday")
	p.Click("Open /")
	p.Click("Open srv")
	p.See(odd)
	p.See("the guest mounts /dev/mapper/vault here")
	data, err := os.ReadFile(p.Download(func() { p.Click("Download latin1-%E4") }))
	require.NoError(t, err)
	require.Equal(t, "umlaut", string(data))

	p.Click("Download this folder")
	p.See("The download has failed. srv/secret cannot be read")
	z, err := zip.OpenReader(p.Download(func() { p.Click("Download without unreadable files") }))
	require.NoError(t, err)
	defer z.Close()
	data, err = fs.ReadFile(z, "srv/"+odd)
	require.NoError(t, err)
	require.Equal(t, "text", string(data))
	_, err = fs.Stat(z, "NOT-INCLUDED.txt")
	require.NoError(t, err)
}
