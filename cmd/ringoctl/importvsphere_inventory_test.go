package main

import (
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/vmware/govmomi/simulator"
	"github.com/vmware/govmomi/vim25/types"

	"ringo/control/imports/vsphere/vspheretest"
	"ringo/ctl/command/importcmd"
)

func TestInfrastructureVMsAreNotShutDown(t *testing.T) {
	nodeWithFirmware(t)
	v := smallVCenter(t, 1)
	vm := v.VM("DC0_H0_VM0", noise(1, 8192))
	vm.Runtime.PowerState = types.VirtualMachinePowerStatePoweredOn
	vm.Guest.ToolsRunningStatus = string(types.VirtualMachineToolsRunningStatusGuestToolsRunning)
	config, guest := *vm.Config, *vm.Guest
	for name, change := range map[string]func(){
		"address":    func() { vm.Guest.IpAddress = "127.0.0.1" },
		"second NIC": func() { vm.Guest.Net = []types.GuestNicInfo{{}, {IpAddress: []string{"127.0.0.1"}}} },
		"annotation": func() { vm.Config.Annotation = "VMware vCenter Server Appliance" },
		"product": func() {
			vm.Config.VAppConfig = &types.VmConfigInfo{Product: []types.VAppProductInfo{{Name: "VMware vCenter Server Appliance"}}}
		},
		"agent": func() {
			vm.Config.ManagedBy = &types.ManagedByInfo{ExtensionKey: "com.vmware.vim.eam", Type: "cluster-agent"}
		},
	} {
		*vm.Config, *vm.Guest = config, guest
		change()
		code, _, told := call(v.args("*", "--shutdown", "--network", "lan")...)
		require.NotEqual(t, exitOK, code, name)
		require.Contains(t, told, "an import must not shut it down", name)
		require.NotContains(t, v.Called(), "ShutdownGuest", name)
	}
	vm.Runtime.PowerState = types.VirtualMachinePowerStatePoweredOff
	succeeds(t, v.args("*", "--network", "lan", "--dry-run")...)
}

func TestLossesFromVSphere(t *testing.T) {
	nodeWithFirmware(t)
	v := smallVCenter(t, 1)
	vm := v.VM("DC0_H0_VM0", noise(1, 8192))
	vm.Config.NestedHVEnabled, vm.Config.Flags.VbsEnabled, vm.Config.Flags.DiskUuidEnabled = new(true), new(true), new(true)
	vspheretest.BackingOf(vspheretest.DeviceOf[*types.VirtualDisk](vm)).DiskMode = string(types.VirtualDiskModeIndependent_nonpersistent)
	card := vspheretest.DeviceOf[types.BaseVirtualEthernetCard](vm).GetVirtualEthernetCard()
	card.Backing = &types.VirtualEthernetCardNetworkBackingInfo{DeviceName: "lab"}
	host := v.Registry.Get(*vm.Runtime.Host).(*simulator.HostSystem)
	host.Config.Network = &types.HostNetworkInfo{
		Vswitch:   []types.HostVirtualSwitch{{Name: "internal"}},
		Portgroup: []types.HostPortGroup{{Spec: types.HostPortGroupSpec{Name: "lab", VswitchName: "internal"}}},
	}
	vspheretest.BackingOf(vspheretest.DeviceOf[*types.VirtualDisk](vm)).Uuid = "6000C29a-1b2c-3d4e-5f60-718293a4b5c6"
	require.Contains(t, ok(t, v.args("DC0_H0_VM0", "--network", "lan", "--dry-run")...), "wwn: 6000c29a1b2c3d4e5f60718293a4b5c6")
	_, definition, notes := call(v.args("DC0_H0_VM0", "--network", "lan", "--dry-run", "--devices", "modern")...)
	require.Contains(t, definition, "nested: true")
	for _, want := range []string{"non-persistent", "do not keep their IDs", `isolated network "lab"`} {
		require.Contains(t, notes, want)
	}
}

func TestDatastoreNamesAreDecodedOnceOrTwice(t *testing.T) {
	nodeWithFirmware(t)
	v := smallVCenter(t, 1)
	d := vspheretest.BackingOf(vspheretest.DeviceOf[*types.VirtualDisk](v.VM("DC0_H0_VM0", noise(1, 8192))))
	store := v.Registry.Get(*d.Datastore).(*simulator.Datastore)
	const name = "ssd+hdd & more"
	d.FileName = "[" + name + "]" + d.FileName[len(store.Name)+2:]
	store.Name, store.Summary.Name = name, name
	succeeds(t, v.args("DC0_H0_VM0", "--network", "lan", "--dry-run")...)

	once := v.Front.Config.Handler
	v.Front.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if q := r.URL.Query(); q.Has("dsName") {
			again, _ := url.QueryUnescape(q.Get("dsName"))
			q.Set("dsName", again)
			r.URL.RawQuery = q.Encode()
		}
		once.ServeHTTP(w, r)
	})
	succeeds(t, v.args("DC0_H0_VM0", "--network", "lan", "--dry-run")...)
}

func TestTemplateIsFoundInItsFolder(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"a.vmtx", "b.vmx"} { // a VM comes before a template
		file := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(file, nil, 0o600))
		for _, given := range []string{dir, file} {
			found, err := importcmd.FindVMX(given)
			require.NoError(t, err)
			require.Equal(t, name, filepath.Base(found))
		}
	}
}
