package cases

import (
	"context"
	"fmt"
	"time"

	v1 "ringo/api/v1"
	"ringo/boot/firmware/firmwaretest"
	"ringo/machine/nvram"
	qt "ringo/qemu-tests"
)

// secureBoot2023 has a VM of an earlier release boot a shim that only Microsoft's CA of 2023 has signed.
func secureBoot2023(node string, disks []string) qt.Case {
	s := qt.Case{
		Name: "secure-boot-2023", About: "a VM with the certificates of 2011 refuses a newer shim until those of 2023 are enrolled",
		SMP: 2, Memory: "1G", Timeout: 10 * time.Minute, Exit: qt.Killed, Config: node, Files: tpmGuest, Args: disks,
	}
	s.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
		r := &tpmRun{ctx: ctx, at: nodes[0]}
		content, err := (&nvram.Record{Variables: firmwaretest.Variables2011(), SecureBoot: true}).Encode()
		if err != nil {
			return err
		}
		if err := r.at.AwaitAPI(ctx); err != nil {
			return err
		}
		text := fmt.Sprintf("{name: %s, memory: 512M, firmware: uefi, secure-boot: true, cdroms: [{image: cd}]}", clusterVM)
		if err := r.at.Exports().Restore(ctx, v1.RestoreVM{Name: clusterVM, Text: text, NVRAM: content}); err != nil {
			return err
		}
		if err := r.ringoctl("vm start " + clusterVM); err != nil {
			return err
		}
		if err := r.at.AwaitOutput(ctx, clusterVM, "DVD-ROM.*Access Denied"); err != nil {
			return err
		}
		if err := r.ringoctl("vm stop "+clusterVM, "vm enroll-certificates --yes "+clusterVM, "vm start "+clusterVM); err != nil {
			return err
		}
		return r.guest("secure enabled; certificates")
	}
	return s
}
