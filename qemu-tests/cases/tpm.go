package cases

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/coder/websocket"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
)

// tpmGuest is the CD of scripts/tpm-guest.sh.
var tpmGuest = map[string]qt.Source{"cd": {Build: "cache/tpm.iso"}}

// nodeTPM has Debian's tpm2-tools bind a LUKS disk to a VM's TPM. The guest's steps are in testdata/tpm-init.
func nodeTPM(node string, disks []string) qt.Case {
	return qt.Case{
		Name: "tpm", About: "the event logs of UEFI and BIOS replay to the PCRs, a LUKS key that is sealed to PCR 7 needs Secure Boot, and UEFI clears the TPM",
		SMP: 2, Memory: "1G", Timeout: 30 * time.Minute, Exit: qt.Killed, Config: node, Files: tpmGuest, Args: disks,
		Manage: func(ctx context.Context, nodes []*qt.Managed) error {
			r := &tpmRun{ctx: ctx, nodes: nodes}
			return r.take(r.makeLocal, r.seal, r.withoutSecureBoot, r.clear, r.withBIOS)
		},
	}
}

type tpmRun struct{ poolRun }

func (r *tpmRun) take(steps ...func() error) error {
	for i, step := range steps {
		if err := step(); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
	}
	return nil
}

const createWithTPM = "vm create " + clusterVM + ` --memory 512M --disk 8M --network none --agent=false --vcpus-max 1 --tpm ` +
	`--set secure-boot=true --set cdroms=[{"image":"cd"}]`

func (r *tpmRun) makeLocal() error {
	r.at = r.nodes[0]
	if err := r.at.AwaitAPI(r.ctx); err != nil {
		return err
	}
	return r.ringoctl("pool create main", createWithTPM+" --start")
}

func (r *tpmRun) seal() error { return r.guest("secure enabled; certificates; replay; seal; unlock") }

// restartWith changes keys of the definition, and starts the VM again.
func (r *tpmRun) restartWith(keys string) error {
	return r.ringoctl("vm stop "+clusterVM, "vm set "+clusterVM+" "+keys, "vm start "+clusterVM)
}

func (r *tpmRun) withoutSecureBoot() error {
	if err := r.restartWith("secure-boot=false"); err != nil {
		return err
	}
	return r.guest("secure disabled; replay; refused")
}

// clear has the guest ask its firmware to clear the TPM, and confirms that.
func (r *tpmRun) clear() error {
	const f12 = "\uFFC9"
	if err := r.guest("request_clear"); err != nil {
		return err
	}
	if _, err := r.at.VMs().Act(r.ctx, clusterVM, client.Any, v1.ActionReset); err != nil {
		return err
	}
	if err := r.at.AwaitOutput(r.ctx, clusterVM, "Press F12"); err != nil {
		return err
	}
	if err := r.at.TypeOnScreen(r.ctx, clusterVM, f12); err != nil {
		return err
	}
	return r.guest("cleared")
}

func (r *tpmRun) withBIOS() error {
	if err := r.restartWith("firmware=bios"); err != nil {
		return err
	}
	return r.guest("replay")
}

// guest waits until the guest is idle, and has it run a line, which must succeed.
func (r *tpmRun) guest(line string) error {
	c, err := r.at.Console(r.ctx, clusterVM, 0, false)
	if err != nil {
		return err
	}
	defer c.CloseNow()
	var seen []byte
	await := func(pattern string) (found []byte, err error) {
		for want := regexp.MustCompile(pattern); found == nil && err == nil; found = want.Find(seen) {
			var data []byte
			_, data, err = c.Read(r.ctx)
			seen = append(seen, data...)
		}
		return found, err
	}
	var result []byte
	if _, err = await("RINGO-STEP"); err == nil {
		err = c.Write(r.ctx, websocket.MessageBinary, []byte(line+"\r"))
	}
	if err == nil {
		result, err = await(`RINGO-TPM \d+\.`)
	}
	if err != nil || string(result) != "RINGO-TPM 0." {
		return errors.Join(err, fmt.Errorf("%q has failed on %s: %q", line, r.at.Name, seen[max(0, len(seen)-2000):]))
	}
	return nil
}
