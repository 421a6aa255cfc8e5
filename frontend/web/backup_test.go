package web_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/ctl/transfer"
	"ringo/frontend/server/servertest"
	"ringo/testkit/browser"
	"ringo/testkit/tier"
)

// fillVolume makes a volume with noise, text and holes, and gives its content.
func fillVolume(t *testing.T, c *client.Client, volume string) []byte {
	data := make([]byte, 3<<20+4096)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data[:300<<10])
	copy(data[len(data)-8000:], strings.Repeat("the end ", 900))
	require.NoError(t, c.UploadAs(t.Context(), volume, v1.FormatRaw, bytes.NewReader(data), int64(len(data)), nil))
	return data
}

func requireContent(t *testing.T, c *client.Client, volume string, want []byte) {
	var got bytes.Buffer
	require.NoError(t, c.Download(t.Context(), volume, &got, nil))
	require.True(t, bytes.Equal(want, got.Bytes()), volume)
}

func backUp(p *browser.Page, vm string) (file string) {
	p.Click(vm)
	return p.Download(func() {
		p.Click("Back up")
		p.Click("dialog .main")
		p.See("does not have") // the kernel, which is a file of the bundle
		submit(p)
	})
}

func chooseBackup(p *browser.Page, file string) {
	p.Click("VMs")
	p.Click("Restore a backup")
	p.Upload("dialog input[type=file]", file)
}

// TestBackUpAndRestore a running VM with two disks.
func TestBackUpAndRestore(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s, ctx := servertest.New(t, withPage(t)), t.Context()
	c := s.As("ann")
	data := fillVolume(t, c, "main/shop-data")
	require.NoError(t, c.Upload(ctx, "main/shop-boot", strings.NewReader("boot"), 4, nil))
	require.NoError(t, s.Node.Editor.Define("shop", []byte("{name: shop, memory: 8M, kernel: talk, nics: [{network: lan}], disks: [{volume: main/shop-boot}, {volume: main/shop-data}]}"), ""))
	_, err := c.VMs().Act(ctx, "shop", client.Any, v1.ActionStart)
	require.NoError(t, err)
	p := logIn(t, s)
	file := backUp(p, "shop")

	// Unpacked, it is a folder for ringoctl.
	dir := strings.TrimSuffix(file, ".tar")
	require.NoError(t, exec.Command("tar", "-C", filepath.Dir(file), "-xf", file).Run())
	f, err := backup.Open(ctx, dir, backup.Read, nil)
	require.NoError(t, err)
	defer f.Close()
	b, err := f.Find("shop")
	require.NoError(t, err)
	require.NoError(t, f.Verifier().Verify(ctx, b))

	whole, err := os.ReadFile(file)
	require.NoError(t, err)
	variant := func(name string, content []byte) string {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
		return filepath.Join(dir, name)
	}
	chooseBackup(p, variant("cut.tar", whole[:len(whole)/2]))
	p.See("cut.tar is cut off")
	p.Upload("dialog input[type=file]", variant("photo.tar", data[:5000]))
	p.See("photo.tar is no tar file")
	whole[bytes.Index(whole, data[1000:1020])]++
	p.Upload("dialog input[type=file]", variant("bad.tar", whole))
	p.See("shop of web")
	p.Wait(`[...document.querySelectorAll("dialog input")].some(e => e.value === "shop-2")`)
	p.Fill("Name", "shop")
	refused(p, "Name: there is a VM shop already")
	p.Fill("Name", "copy")
	refused(p, "bad.tar: Restore VM copy: backup "+b.ID+": disk 1: damaged: chunks/")
	volumes, err := c.Volumes().List(ctx)
	require.NoError(t, err)
	trash, err := c.Volumes().Trash(ctx)
	require.NoError(t, err)
	require.Len(t, volumes, 2, "no snapshot of the backup, and no volume of the restore")
	require.Empty(t, trash)

	p.Upload("dialog input[type=file]", file)
	p.Wait(`document.querySelector("dialog input[pattern]")?.value === "shop-2"`)
	p.Fill("Name", "copy")
	p.Picture("restore")
	submit(p)
	p.See("volume main/copy-data")
	requireContent(t, c, "main/copy-data", data)
	restored, err := c.VMs().Get(ctx, "copy")
	require.NoError(t, err)
	require.NotEqual(t, b.VM.UUID, restored.Definition.UUID)
	require.False(t, restored.Definition.Autostart)
	require.Empty(t, p.Errors())
}

// TestRestoreOfAnHAVM from a file, and from a folder of ringoctl, by the page of another node.
func TestRestoreOfAnHAVM(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	r, c, p := rackWithPage(t, servertest.Install(t))
	ctx := t.Context()
	require.NoError(t, c.Do(ctx, "POST", "/v1/pools", "", map[string]any{"name": "tank", "luns": []string{"east/1", "west/1"}}, nil))
	data := fillVolume(t, c, "tank/db")
	require.NoError(t, r.Nodes[0].Node.Editor.Define("db", []byte("{name: db, memory: 8M, kernel: talk, disks: [{volume: tank/db}]}"), ""))
	require.NoError(t, c.VMs().Protect(ctx, "db", client.Any, v1.Protect{Priority: 7}))
	dir := filepath.Join(t.TempDir(), "folder")
	f, err := backup.Open(ctx, dir, backup.Add, nil)
	require.NoError(t, err)
	defer f.Close()
	_, err = transfer.Run(ctx, c, backup.Engine{To: f, VM: "db", Origin: "a-cluster", Note: t.Logf})
	require.NoError(t, err)
	_, err = c.VMs().Act(ctx, "db", client.Any, v1.ActionStart)
	require.NoError(t, err)
	p.See("1 of")
	file := backUp(p, "db")

	for i, choose := range []func(){
		func() { p.Upload("dialog input[type=file]", file) },
		func() {
			p.Choose("Restore from", "A folder of ringoctl backup")
			p.Upload("dialog input[webkitdirectory]", dir)
		},
	} {
		name := fmt.Sprint("db", i)
		p.Click("VMs")
		p.Choose("Import and restore on", "c")
		p.Wait(`document.title.startsWith("VMs") && !document.querySelector("main .working")`)
		p.Click("Restore a backup")
		p.See("Restore a VM on c")
		choose()
		p.Fill("Name", name)
		p.Choose("Pool", "main")
		refused(p, "High availability: ")
		p.Choose("Pool", "As in the backup")
		submit(p)
		p.See("HA VM")
		requireContent(t, c, "tank/"+name, data)
		all, err := c.Cluster().Configuration(ctx)
		require.NoError(t, err)
		require.Equal(t, 7, all.VMs[i+1].Protection.Priority)
	}
	require.Empty(t, p.Errors())
}

// TestCanceledRestore leaves nothing behind, although its first disk was whole.
func TestCanceledRestore(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	c := s.As("ann")
	fillVolume(t, c, "main/a")
	fillVolume(t, c, "main/b")
	require.NoError(t, s.Node.Editor.Define("shop", []byte("{name: shop, memory: 8M, kernel: talk, disks: [{volume: main/a}, {volume: main/b}]}"), ""))
	p := logIn(t, s)
	chooseBackup(p, backUp(p, "shop"))
	p.Eval(`{
		const fetch = window.fetch
		let parts = 0 // the first is empty, and the next two have the page and the chunks of disk 0
		window.fetch = (url, o) => o.method === "PATCH" && ++parts > 3 ? new Promise(() => {}) : fetch(url, o)
	}`)
	p.Fill("Name", "copy")
	p.Click("dialog .main")
	require.Eventually(t, func() bool {
		_, err := s.Control.Volumes.Find("main/copy-a")
		return err == nil
	}, time.Minute, 20*time.Millisecond)
	p.Click("Cancel")
	p.See("canceled")
	require.Len(t, s.Control.Volumes.List(), 2)
	require.Len(t, s.Node.VMs.List(), 3)
}
