package web_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/control/imports/vsphere/vspheretest"
	"ringo/frontend/server"
	"ringo/frontend/server/servertest"
	"ringo/frontend/web"
	"ringo/node"
	"ringo/storage/diskimage/imagetest"
	"ringo/storage/share"
	"ringo/storage/share/sharetest"
	"ringo/testkit/tier"
)

func TestImportFromVSphereAndFromAShare(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	page, err := web.Handler()
	require.NoError(t, err)
	dir, i := t.TempDir(), servertest.Install(t)
	i.More = "shares: [{name: nas, url: 'nfs://nas.example.org/vms'}]\n"
	i.Customize = func(h *node.Host) {
		h.HV.Firmware = func(string) (io.Reader, error) { return nil, errors.New("no VM is started") }
		h.OpenShare = func(share.Config) (share.FS, error) { return sharetest.Dir(dir), nil }
	}
	s := i.Add(servertest.Name, func(c *server.Config) { c.Page = page })
	c, disk := s.As("ann"), bytes.Repeat([]byte("disk"), 4096)
	requireVM := func(name string, want []byte) {
		require.Eventually(t, func() bool {
			_, err := c.VMs().Get(t.Context(), name)
			return err == nil
		}, time.Minute, 20*time.Millisecond)
		var got bytes.Buffer
		require.NoError(t, c.Download(t.Context(), "main/"+name+"-disk0", &got, nil))
		require.Equal(t, want, got.Bytes())
	}
	vcenter := vspheretest.New(t, vspheretest.Small(1))
	vm, login := vcenter.Live("DC0_H0_VM0", vspheretest.Options{Delta: imagetest.SESparse}, disk, disk), vcenter.Login()
	p := logIn(t, s)
	p.Size(1366, 768, false)
	p.See("other")

	p.Click("Import VMs")
	p.Fill("Server", login.Host)
	p.Fill("User", login.User)
	p.Fill("Password", login.Password)
	p.Click("Continue")
	p.See(strings.ReplaceAll(login.Thumbprint[:23], ":", " "))
	require.Empty(t, vcenter.Called())
	p.Click("The server's console shows this thumbprint")
	p.Click("Continue")
	p.Choose("VM", "F0/DC0/vm/F0/DC0_H0_VM0 (running)")
	p.See("NIC 0 becomes an e1000e")
	p.Choose("Devices", "SATA, NVMe, virtio and e1000e")
	p.See("moves from SCSI to SATA")
	p.Click("Copy scsi0:1")
	p.See("is left out")
	p.Fill("Name", "moved")
	p.Picture("import-vsphere")
	p.Click("Import")
	p.See("The import of moved has begun")
	p.Click("Close")
	p.See("shut the guest on vSphere down")
	vm.Write(0, imagetest.Write{At: 512, Data: make([]byte, 512)})
	vm.PowerOff()
	requireVM("moved", vm.Content(0))
	_, err = c.Volumes().Get(t.Context(), "main/moved-disk1")
	require.Error(t, err)

	require.NoError(t, os.Mkdir(filepath.Join(dir, "pve"), 0o700))
	for name, content := range map[string][]byte{"100.conf": []byte("name: mail\nmemory: 16\nsata0: lvm:vm-100-disk-0\n"), "vm-100-disk-0.raw": disk} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "pve", name), content, 0o600))
	}
	p.Click("Import VMs")
	p.Choose("Source", "Share nas")
	p.Click("Continue")
	p.Click("pve/")
	p.Click("100.conf")
	p.See("Copy sata0")
	p.Picture("import-share")
	p.Click("Import")
	requireVM("mail", disk)
	require.Eventually(t, func() bool { return vm.Snapshots() == nil }, time.Minute, 20*time.Millisecond)
}
