package cases

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
	"ringo/testkit/tier"
)

// driverVMKills has the node's settings and a pool behind a SAS adapter, whose driver VM is killed.
func driverVMKills() qt.Case {
	kills := tier.Pick(3, 3, 100)
	disk := func(n int) []string {
		return []string{
			"-drive", fmt.Sprint("if=none,driver=null-co,size=128M,read-zeroes=on,snapshot=on,id=d", n),
			"-device", fmt.Sprintf("scsi-hd,drive=d%d,bus=sas.0,wwn=0x5000c5000000000%[1]d", n),
		}
	}
	args := []string{"-machine", "q35", "-device", vtd[1], "-device", "pcie-root-port,id=p1,chassis=1", "-device", "mptsas1068,id=sas,bus=p1"}
	return qt.Case{
		Name: "driver-vm-kills", About: "a guest's verified writes to a pool lose nothing while the driver VM under it is killed",
		SMP: 2, Memory: "1536M", Timeout: time.Duration(5+kills) * time.Minute, Exit: qt.Killed, Soak: true, Drivers: true,
		Args:   append(append(args, disk(1)...), disk(2)...),
		Files:  map[string]qt.Source{"vmlinuz": {Build: "cache/vmlinuz-cloud"}, "initramfs": {Build: "cache/initramfs-test.cpio"}},
		Forbid: []string{"rescan: ", "update the pack", "no answer to SCSI command 0x00"},
		Config: `
node: {name: "{node}", state: wwn-5000c50000000001}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]
san: [{name: absent, wwpns: ["50:06:01:60:00:00:00:01"]}] # its claim has the adapter rescan
pools: [{name: main, device: wwn-5000c50000000002}]
vms: [{name: files, memory: 2M, kernel: vmlinuz, initrd: initramfs, autostart: false}]
`,
		Manage: func(ctx context.Context, nodes []*qt.Managed) error {
			r := &poolRun{ctx: ctx, nodes: nodes, at: nodes[0]}
			return r.killDriverVM("driver-0000:01:00.0", kills)
		},
	}
}

// startOnLocalPool starts the guest on a node that is in no cluster.
func (r *poolRun) startOnLocalPool() error {
	ctx, n := r.ctx, r.at
	if err := n.AwaitAPI(ctx); err != nil {
		return err
	}
	if err := n.Do(ctx, http.MethodPost, "/v1/pools/main/create", client.Any, struct{}{}, nil); err != nil {
		return err
	}
	if err := n.Volumes().Create(ctx, "main/"+clusterVM, 8<<20); err != nil {
		return err
	}
	if _, err := n.VMs().Create(ctx, guestOn(clusterVM, v1.DefinedDisk{Volume: "main/" + clusterVM}, "durable")); err != nil {
		return err
	}
	if _, err := n.VMs().Act(ctx, clusterVM, client.Any, v1.ActionStart); err != nil {
		return err
	}
	return r.resumed(r.nodes, "")
}

func (r *poolRun) killDriverVM(name string, kills int) error {
	ctx, n := r.ctx, r.at
	if err := r.startOnLocalPool(); err != nil {
		return err
	}
	for kill := 1; kill <= kills; kill++ {
		if err := n.Node().RestartDriverVM(ctx, name); err != nil {
			return err
		}
		var failures int
		if err := r.until("the driver VM is back", func() bool {
			all, err := n.Node().DriverVMs(ctx)
			if err != nil || len(all) != 1 {
				return false
			}
			failures = all[0].Failures
			return all[0].Ready && failures >= kill
		}); err != nil {
			return err
		}
		if err := r.works(); err != nil || failures != kill {
			return fmt.Errorf("after kill %d the driver VM has failed %d times: %v", kill, failures, err)
		}
	}
	return n.FinishGuest(ctx, clusterVM)
}
