package main

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/control/imports/vsphere/vspheretest"
	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/storage/diskimage/imagetest"
	"ringo/storage/nfs/memserver"
	"ringo/storage/share"
	"ringo/storage/share/sharetest"
	"ringo/testkit/tier"
)

func TestTheNodeImportsFromVSphere(t *testing.T) {
	s, v := nodeWithFirmware(t), smallVCenter(t, 2)
	other := noise(1, 8192)
	v.VM("DC0_H0_VM1", other)
	vm := v.Live("DC0_H0_VM0", vspheretest.Options{Delta: imagetest.SESparse}, noise(2, 1<<20))
	vm.TakeSnapshot("before")
	vm.Write(0, imagetest.Write{At: 4096, Data: noise(3, 8192)})

	require.Contains(t, fails(t, "vm", "import", v.address("*"), "--direct"), "--thumbprint "+v.Login().Thumbprint)
	require.Contains(t, fails(t, v.args("*VM0", "--shutdown", "--start")...), "--start needs --direct")
	require.Regexp(t, "(?s)VM0: obstacle: .*--warm.*1 of 2 VMs cannot be", fails(t, v.args("*", "--direct", "--dry-run")...))
	require.Contains(t, ok(t, v.args("*VM0", "web", "--warm", "--dry-run", "--memory", "8M")...), "memory: 8M")
	require.Equal(t, []string{"before"}, vm.Snapshots())

	out := succeeds(t, v.args("*", "--warm", "--shutdown")...)
	require.Regexp(t, "(?s)VM0: 3 passes.*VM0: imported.*VM1: imported", out)
	requireVolume(t, s, "main/DC0_H0_VM0-disk0", vm.Content(0))
	requireVolume(t, s, "main/DC0_H0_VM1-disk0", other)
	require.Equal(t, 2, strings.Count(succeeds(t, v.args("*", "--direct")...), "was imported before"))
	require.Contains(t, fails(t, v.args("*VM0", "again")...), "with --direct")
}

func TestTheNodeImportsFromAShare(t *testing.T) {
	disk := noise(1, 8192)
	in := filesIn(t, map[string]string{"pve/100.conf": "name: mail\nmemory: 16\nsata0: nas:100/vm-100-disk-0.raw\n", "images/100/vm-100-disk-0.raw": string(disk)})
	i := servertest.Install(t)
	i.More = "shares: [{name: nas, url: 'nfs://nas.example.org/vms'}]\n"
	i.Customize = func(h *node.Host) {
		h.HV.Firmware = func(string) (io.Reader, error) { return nil, io.ErrClosedPipe }
		h.OpenShare = func(share.Config) (share.FS, error) { return sharetest.Dir(in("")), nil }
	}
	s := at(t, i.Add(servertest.Name), "ann")
	require.Contains(t, fails(t, "vm", "import", "share:nas/pve", "--shutdown"), "--shutdown needs an address of vSphere")
	require.Contains(t, ok(t, "vm", "import", "share:nas/pve", "--dry-run"), `# main/mail-disk0: "nas:100/vm-100-disk-0.raw"`)
	require.Contains(t, succeeds(t, "vm", "import", "share:nas/pve/100.conf", "post"), "post: imported")
	requireVolume(t, s, "main/post-disk0", disk)
	require.Contains(t, fails(t, "vm", "import", "share:nas/pve", "--start"), "mail is imported, but has not started")
}

func TestImportIntoAClusterPool(t *testing.T) {
	tier.Long(t)
	i := installWithFirmware(t)
	rack := i.NewRack()
	i.More += "shares: [{name: nas, url: nfs://" + servertest.NASAddress + "/vms}]\n"
	s := at(t, rack.AddCluster(i, servertest.Name, "two")[0], "ann")
	nas := rack.AddNAS(t, memserver.Options{})
	succeeds(t, "pool", "create", "shared", "east/1", "west/1")
	blank, first := make([]byte, 4<<20), imagetest.Write{Data: noise(1, 2<<20)}
	base, later := imagetest.Written(blank, first), []imagetest.Write{{At: 512, Data: noise(2, 4096)}, {At: 1 << 20, Data: blank[:1<<20]}}
	nas.Put("/vms/dc/c.vhdx", imagetest.VHDX{ID: 1}.Make(blank, first))
	nas.Put("/vms/dc/c_1.avhdx", imagetest.VHDX{ID: 2, ParentID: 1, Parent: `.\c.vhdx`}.Make(base, later...))
	nas.Put("/vms/dc/d.vhdx", imagetest.VHDX{ID: 3}.Make(blank, first))
	succeeds(t, "vm", "import", "share:nas/dc", "--pool", "shared", "--memory", "16M")
	requireVolume(t, s, "shared/dc-disk0", imagetest.Written(base, later...))
	requireVolume(t, s, "shared/dc-disk1", base)
}
