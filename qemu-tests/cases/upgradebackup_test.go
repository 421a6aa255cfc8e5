package cases

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	v1 "ringo/api/v1"
	"ringo/machine/nvram"
	qt "ringo/qemu-tests"
)

// releasedBackups is a backup folder that a release's ringoctl begins, and this version's continues.
type releasedBackups struct {
	u      *upgrade
	folder string
	// The release's backup has one of these blocks as the guest's newest, and these UEFI variables.
	firstBlock, lastBlock int
	variables             []byte
}

// create backs up the settings and both running VMs.
func (b *releasedBackups) create() error {
	u := b.u
	return inOrder(
		func() error {
			b.firstBlock = u.flushed
			return errorOf(u.from.ringoctl().at(u.ctx, u.at, "backup", "create", b.folder))
		},
		u.works,
		func() (err error) {
			b.lastBlock = u.flushed
			b.variables, err = b.variablesOf(u.at, uefiVM)
			return err
		},
	)
}

// verify needs the guest that writes to be off.
func (b *releasedBackups) verify() error {
	u := b.u
	var now, old, continued, data bytes.Buffer
	var ids map[string][]string
	return inOrder(
		func() error { return b.run(currentRingoctl, "verify") },
		func() error { return u.at.Download(u.ctx, poolVolume, &now, nil) },
		func() error { return b.extend(currentRingoctl) },
		func() (err error) {
			ids, err = b.list()
			return err
		},
		func() error { return b.restore(ids[clusterVM][0], "old", &old) },
		func() error { return b.restore(ids[clusterVM][1], "continued", &continued) },
		func() error { return b.restore(ids[uefiVM][0], "old-uefi", &data) },
		func() error {
			variables, err := b.variablesOf(u.at, "old-uefi")
			switch found := newestBlock(old.Bytes()); {
			case err != nil:
				return err
			case found < b.firstBlock || found > b.lastBlock:
				return fmt.Errorf("the release's backup has block %d, not one of %d to %d", found, b.firstBlock, b.lastBlock)
			case !bytes.Equal(data.Bytes(), uefiDisk()):
				return fmt.Errorf("the release's backup of %s has other data", uefiVM)
			case !bytes.Equal(variables, b.variables):
				return fmt.Errorf("the release's backup of %s has other UEFI variables", uefiVM)
			case !bytes.Equal(continued.Bytes(), now.Bytes()):
				return fmt.Errorf("the incremental backup of %s differs from its volume", clusterVM)
			}
			return nil
		},
		// A PC that is not updated still works with the folder and with the nodes.
		func() error { return b.extend(u.from.ringoctl()) },
		func() error { return b.run(u.from.ringoctl(), "verify") },
	)
}

// extend backs up again what create did. It names the VMs, since one folder cannot take a site's namesakes.
func (b *releasedBackups) extend(program ringoctlPath) error {
	return inOrder(
		func() error { return b.run(program, "create", "--settings-only") },
		func() error { return b.run(program, "create", clusterVM, uefiVM) },
	)
}

// run runs a backup command on the folder.
func (b *releasedBackups) run(program ringoctlPath, command string, args ...string) error {
	return errorOf(program.at(b.u.ctx, b.u.at, append([]string{"backup", command, b.folder}, args...)...))
}

// list returns the IDs of each VM's two backups. The second must build on the release's.
func (b *releasedBackups) list() (map[string][]string, error) {
	out, err := currentRingoctl.at(b.u.ctx, b.u.at, "backup", "list", b.folder, "-o", "json")
	if err != nil {
		return nil, err
	}
	var all []struct{ ID, Kind string }
	if err := json.Unmarshal([]byte(out), &all); err != nil {
		return nil, err
	}
	ids, kinds := map[string][]string{}, map[string]string{}
	for _, backup := range all {
		vm, _, _ := strings.Cut(backup.ID, "/")
		ids[vm], kinds[vm] = append(ids[vm], backup.ID), kinds[vm]+backup.Kind+" "
	}
	if kinds[clusterVM] != "full incremental " || len(ids[uefiVM]) != 2 || len(ids["_settings"]) != 2 {
		return nil, fmt.Errorf("the folder has %+v", all)
	}
	return ids, nil
}

// restore makes a local VM of a backup, and downloads its first disk.
func (b *releasedBackups) restore(id, name string, disk *bytes.Buffer) error {
	if err := b.run(currentRingoctl, "restore", id, name, "--local", "--pool", "main"); err != nil {
		return err
	}
	return (&backupRun{poolRun: b.u.poolRun}).download(name, 0, disk)
}

// variablesOf returns the image of a VM's UEFI variables.
func (b *releasedBackups) variablesOf(n *qt.Managed, vm string) ([]byte, error) {
	export, err := n.Exports().Open(b.u.ctx, vm, v1.NewExport{})
	if err != nil {
		return nil, err
	}
	if err := n.Exports().Close(b.u.ctx, vm, export.ID); err != nil {
		return nil, err
	}
	record, err := nvram.Decode(export.NVRAM)
	if err == nil && record.Variables == nil {
		err = fmt.Errorf("%s has no UEFI variables", vm)
	}
	return record.Variables, err
}
