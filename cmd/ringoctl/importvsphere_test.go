package main

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/vmware/govmomi/simulator"
	"github.com/vmware/govmomi/vim25/soap"
	"github.com/vmware/govmomi/vim25/types"

	"ringo/control/imports/vsphere/vspheretest"
	"ringo/ctl/command/importcmd"
	"ringo/testkit/tier"
)

func smallVCenter(t *testing.T, vms int) *vcenter {
	return newVCenter(t, vspheretest.Small(vms))
}

func TestImportFromVSphere(t *testing.T) {
	s, v := nodeWithFirmware(t), smallVCenter(t, 2)
	data, system, other := noise(1, 64<<10), noise(2, 1<<20), noise(3, 8192)
	web, db := v.VM("DC0_H0_VM0", data), v.VM("DC0_H0_VM1", other)
	boot := v.AddDisk(web, 3, system)
	c := web.Config
	c.Uuid = "421f245c-7fa8-60fa-6af6-a46351ced0eb"
	c.Version = "vmx-19"
	c.Annotation = "Owner: ann"
	c.Firmware = "efi"
	c.Hardware.NumCPU = 2
	c.BootOptions = &types.VirtualMachineBootOptions{EfiSecureBootEnabled: new(true), BootOrder: []types.BaseVirtualMachineBootOptionsBootableDevice{
		&types.VirtualMachineBootOptionsBootableDiskDevice{DeviceKey: boot.Key},
	}}
	card := vspheretest.DeviceOf[types.BaseVirtualEthernetCard](web).GetVirtualEthernetCard()
	card.MacAddress = "00:50:56:AA:00:01"
	key := card.Backing.(*types.VirtualEthernetCardDistributedVirtualPortBackingInfo).Port.PortgroupKey
	group := v.Registry.Get(types.ManagedObjectReference{Type: "DistributedVirtualPortgroup", Value: key}).(*simulator.DistributedVirtualPortgroup)
	group.Config.DefaultPortConfig = &types.VMwareDVSPortSetting{Vlan: &types.VmwareDistributedVirtualSwitchVlanIdSpec{VlanId: 30}}
	vspheretest.DeviceOf[types.BaseVirtualEthernetCard](db).GetVirtualEthernetCard().Backing = &types.VirtualEthernetCardNetworkBackingInfo{
		DeviceName: "VM Network",
	}
	groups := v.Registry.Get(*db.Runtime.Host).(*simulator.HostSystem).Config.Network.Portgroup
	groups[slices.IndexFunc(groups, func(g types.HostPortGroup) bool { return g.Spec.Name == "VM Network" })].Spec.VlanId = 4095

	require.Contains(t, fails(t, v.args("*")...), "--network DC0_DVPG0=NETWORK")
	require.YAMLEq(t, `{name: web, notes: "Owner: ann", uuid: 5c241f42-a87f-fa60-6af6-a46351ced0eb, autostart: false, machine: ringo-4, os: linux,
  firmware: uefi, secure-boot: true, vcpus: 2, cores-per-socket: 1, memory: 16M, disks: [{volume: main/web-disk0, bus: sata}, {volume: main/web-disk1, bus: sata}],
  nics: [{network: lan, model: e1000e, mac: "00:50:56:aa:00:01", vlan: 30}]}`, ok(t, v.args("DC0/vm/*/DC0_H0_VM0", "web", "--dry-run", "--devices", "modern")...))
	require.YAMLEq(t, `{name: web, notes: "Owner: ann", uuid: 5c241f42-a87f-fa60-6af6-a46351ced0eb, autostart: false, machine: ringo-4, os: linux,
  smbios-serial: "VMware-42 1f 24 5c 7f a8 60 fa-6a f6 a4 63 51 ce d0 eb", firmware: uefi, secure-boot: true, vcpus: 2, cores-per-socket: 1, memory: 16M,
  boot-order: [disk1, disk, cdrom],
  disks: [{volume: main/web-disk1, bus: pvscsi, scsi-id: "0:0", vendor: VMware, product: Virtual disk},
    {volume: main/web-disk0, bus: pvscsi, scsi-id: "3:0", vendor: VMware, product: Virtual disk}],
  nics: [{network: lan, model: e1000e, name: ens32, mac: "00:50:56:aa:00:01", vlan: 30}]}`, ok(t, v.args("DC0/vm/*/DC0_H0_VM0", "web", "--dry-run")...))
	require.NotContains(t, ok(t, "volume", "list"), "main/")

	out := succeeds(t, v.args("DC0_H0_VM?", v.address("DC0_H0_VM1"), "--network", "lan")...)
	require.Equal(t, 2, strings.Count(out, ": imported"), out)
	for name, want := range map[string][]byte{"0-disk0": system, "0-disk1": data, "1-disk0": other} {
		requireVolume(t, s, "main/DC0_H0_VM"+name, want)
	}
	require.Contains(t, ok(t, "vm", "show", "DC0_H0_VM1"), "1-4094")
	require.Equal(t, 2, strings.Count(succeeds(t, v.args("*", "--network", "lan")...), "was imported before"))
	require.Subset(t, []string{"RetrieveServiceContent", "Login", "Logout", "CreateContainerView", "DestroyView", "RetrieveProperties", "RetrievePropertiesEx", "GET", "HEAD"},
		v.Called(), "nothing else may be asked of the source")
}

func TestACopyOfAVMIsNotTakenForIt(t *testing.T) {
	tier.Long(t)
	nodeWithFirmware(t)
	v := smallVCenter(t, 2)
	first, second := v.VM("DC0_H0_VM0", noise(1, 4096)), v.VM("DC0_H0_VM1", noise(2, 4096))
	first.Name, second.Name, second.Config.Uuid = "web 1", "web-1", first.Config.Uuid
	for range 2 {
		require.Contains(t, fails(t, v.args("*", "--network", "lan")...), "web-1: web 1 gets the name web-1 too")
	}
}

func TestVSphereLogin(t *testing.T) {
	tier.Long(t)
	nodeWithFirmware(t)
	v := newVCenter(t, simulator.ESX())
	v.VM("ha-host_VM0", noise(1, 4096))
	address, host := v.address("ha-host_VM0"), v.Front.Listener.Addr().String()
	in := filesIn(t, map[string]string{
		"ca": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: v.Front.Certificate().Raw})), "right": vspheretest.Password + "\r\n", "wrong": "s3cret-not",
	})
	refuses := func(want string, args ...string) {
		t.Helper()
		out := fails(t, append([]string{"vm", "import"}, args...)...)
		require.Contains(t, out, want)
		require.NotContains(t, out, "s3cret")
	}
	refuses("--thumbprint "+soap.ThumbprintSHA256(v.Front.Certificate()), address)
	refuses("not the one that was given", address, "--thumbprint", strings.Repeat("ab", 32))
	require.Empty(t, v.Called(), "a server that is not trusted gets no request")
	refuses("without a password", "vsphere://ann:s3cret@"+host+"/a")
	refuses("without a password", "vsphere://ann:"+vspheretest.Password+"@"+host+"/a", "b", "c")
	refuses("wrong user name or password", address, "--source-ca", in("ca"), "--password-file", in("wrong"))
	refuses(`has no VM "nothing"`, v.address("nothing"), "--source-ca", in("ca"))
	t.Setenv(importcmd.PasswordVariable, "")
	ok(t, "vm", "import", address, "--dry-run", "--source-ca", in("ca"), "--password-file", in("right"))
	ok(t, "vm", "import", address, "--thumbprint", soap.ThumbprintSHA1(v.Front.Certificate()), "--password-file", in("right"))
}

func TestVSphereObstacles(t *testing.T) {
	tier.Long(t)
	s, v := nodeWithFirmware(t), smallVCenter(t, 4)
	content := noise(1, 8192)
	bad := v.VM("DC0_H0_VM0", content)
	deaf := v.VM("DC0_H0_VM1", content)
	running := v.VM("DC0_H0_VM2", content)
	fine := v.VM("DC0_H0_VM3", content)
	bad.Snapshot = &types.VirtualMachineSnapshotInfo{RootSnapshotList: []types.VirtualMachineSnapshotTree{{Name: "before"}}}
	vspheretest.BackingOf(v.AddDisk(bad, 1, content)).KeyId = &types.CryptoKeyId{KeyId: "k"}
	vspheretest.BackingOf(v.AddDisk(bad, 2, content)).Parent = &types.VirtualDiskFlatVer2BackingInfo{}
	vspheretest.BackingOf(v.AddDisk(bad, 3, content)).Sharing = "sharingMultiWriter"
	vspheretest.BackingOf(v.AddDisk(bad, 4, content)).FileName += ".gone"
	v.AddDisk(bad, 5, content).CapacityInBytes *= 2
	vsan := &simulator.Datastore{}
	vsan.Self, vsan.Summary.Type = types.ManagedObjectReference{Type: "Datastore", Value: "vsan"}, "vsan"
	v.Registry.Put(vsan)
	vspheretest.BackingOf(v.AddDisk(bad, 6, content)).Datastore = &vsan.Self
	bad.Config.Hardware.Device = append(bad.Config.Hardware.Device, &types.VirtualTPM{}, &types.VirtualPCIPassthrough{})
	v.AddDisk(fine, 1, content).Backing = &types.VirtualDiskRawDiskMappingVer1BackingInfo{}
	deaf.Runtime.PowerState, running.Runtime.PowerState = types.VirtualMachinePowerStatePoweredOn, types.VirtualMachinePowerStatePoweredOn
	deaf.Guest.ToolsRunningStatus, running.Guest.ToolsRunningStatus = "guestToolsNotRunning", "guestToolsRunning"

	out := fails(t, v.args("*", "--dry-run")...)
	for _, want := range []string{
		`VM0: the snapshot "before" is left out`, "VM0: obstacle: .*0:1.*encrypted", "VM0: obstacle: .*0:2.*delta disk", "VM0: obstacle: .*0:3.*shared", "VM0: obstacle: .*0:4.*not exist",
		"VM0: obstacle: .*0:5.*the server says 16384", "VM0: obstacle: .*0:6.*vsan", "VM0: .*new TPM", "VM0: .*passthrough",
		"VM1: obstacle: .*without the VMware Tools", "VM2: obstacle: .*give --shutdown", "VM3: obstacle: .*0:1.*RDM", "4 of 4 VMs cannot be imported",
	} {
		require.Regexp(t, want, out)
	}
	require.NotContains(t, out, "SATA", "the VMs keep their PVSCSI controllers")
	require.Regexp(t, "VM0: .*SCSI to SATA", fails(t, v.args("*", "--dry-run", "--devices", "modern")...))
	require.Contains(t, fails(t, v.args("*", "--dry-run", "--shutdown")...), "3 of 4")
	require.Contains(t, fails(t, v.args("*VM2", "--shutdown", "--network", "wan")...), "wan")
	require.NotContains(t, v.Called(), "ShutdownGuest", "only a VM that can be imported is shut down")

	require.Contains(t, fails(t, v.args("*", "--shutdown")...), "3 of 4 VMs were not imported")
	requireVolume(t, s, "main/DC0_H0_VM2-disk0", content)
	require.EqualValues(t, "poweredOn", deaf.Runtime.PowerState)
	require.Contains(t, succeeds(t, v.args("*VM3", "--skip-disk", "scsi0:1")...), "is left out, as requested")
}

func TestVSphereTransferResumes(t *testing.T) {
	tier.Long(t)
	s, v := nodeWithFirmware(t), smallVCenter(t, 1)
	const MiB = 1 << 20
	small, large := noise(1, MiB), noise(2, 24*MiB)
	vm := v.VM("DC0_H0_VM0", small)
	second := v.AddDisk(vm, 1, large)
	offsetOf := func(r *http.Request) (offset int) {
		_, _ = fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-", &offset)
		return offset
	}
	// interrupt lets a run fail in the middle of the second disk.
	interrupt := func(name string) {
		v.OnDownload(func(w http.ResponseWriter, r *http.Request) http.ResponseWriter {
			switch at := offsetOf(r); {
			case !strings.Contains(r.URL.Path, "#1-flat") || at > 23*MiB: // the checks read a disk's end
				return w
			case at < 18*MiB:
				return &cutWriter{w, 18*MiB - at}
			}
			w.WriteHeader(http.StatusForbidden)
			return nil
		})
		require.Regexp(t, "(?s)access is denied.*run the command again", fails(t, v.args("*", name, "--new-identity")...))
		require.NotContains(t, ok(t, "vm", "list"), name)
		v.OnDownload(nil)
	}

	interrupt("resumed")
	var requests atomic.Int32
	v.OnDownload(func(w http.ResponseWriter, r *http.Request) http.ResponseWriter {
		if at := offsetOf(r); at > 0 && at < 23*MiB && strings.Contains(r.URL.Path, "#1-flat") {
			requests.Add(1)
			return &cutWriter{w, MiB + 13}
		}
		return w
	})
	out := succeeds(t, v.args("*", "resumed", "--new-identity")...)
	require.Regexp(t, `disk0: was copied before\n.*disk1: resuming at 1[678]`, out)
	require.Greater(t, int(requests.Load()), 3)
	requireVolume(t, s, "main/resumed-disk0", small)
	requireVolume(t, s, "main/resumed-disk1", large)

	// The guest has run between two runs.
	interrupt("changed")
	small, large = noise(3, MiB), noise(4, 24*MiB)
	v.Fill(vspheretest.DeviceOf[*types.VirtualDisk](vm), small)
	v.Fill(second, large)
	require.Equal(t, 2, strings.Count(succeeds(t, v.args("*", "changed", "--new-identity")...), "the source has changed"))
	requireVolume(t, s, "main/changed-disk0", small)
	requireVolume(t, s, "main/changed-disk1", large)

	// A volume of the same name that the import has not made is never taken, nor deleted.
	interrupt("foreign")
	ok(t, "volume", "delete", "main/foreign-disk0")
	ok(t, "volume", "create", "main/foreign-disk0", "1M")
	require.Contains(t, fails(t, v.args("*", "foreign", "--new-identity")...), "there is a volume main/foreign-disk0 already")

	// The guest runs during a transfer.
	v.OnDownload(func(w http.ResponseWriter, r *http.Request) http.ResponseWriter {
		if strings.Contains(r.URL.Path, "#1-flat") && strings.Contains(ok(t, "volume", "list"), "during-disk0") {
			v.OnDownload(nil)
			v.Fill(vspheretest.DeviceOf[*types.VirtualDisk](vm), noise(5, MiB))
		}
		return w
	})
	require.Contains(t, fails(t, v.args("*", "during", "--new-identity")...), "changed during the transfer")
	require.NotContains(t, ok(t, "vm", "list"), "during")
}
