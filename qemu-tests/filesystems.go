package qemutests

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/control/backup/repository"
	"ringo/internal/wait"
)

const (
	// FileSystems is the folder, in the build folder, with the disks that scripts/filesystems.sh has made.
	FileSystems = "cache/filesystems"
	// FileGuest is the VM that has those disks. It never runs.
	FileGuest = "guest"
)

// FileSystemsCase is a node that has the driver pack, and the memory for two helper VMs.
func FileSystemsCase(name string, manage func(context.Context, *Managed) error) Case {
	return Case{
		Name: name, About: "Linux reads the files in a backup", Memory: "2G", Timeout: 60 * time.Minute, Exit: Killed, Drivers: true,
		Files: map[string]Source{"kernel": {Bytes: func() []byte { return []byte("it is not booted") }}},
		Args: []string{
			"-drive", "if=none,driver=null-co,size=16M,read-zeroes=on,snapshot=on,id=s", "-device", "nvme,drive=s,serial=state",
			"-drive", "if=none,driver=null-co,size=4G,read-zeroes=on,snapshot=on,id=p", "-device", "nvme,drive=p,serial=pool",
		},
		Config: `
node: {name: "{node}", state: nvme0n1}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]
pools: [{name: main, device: nvme1n1}]
`,
		Manage: func(ctx context.Context, nodes []*Managed) error { return manage(ctx, nodes[0]) },
	}
}

// DefineFileGuest uploads the disks, and defines FileGuest with them.
func (n *Managed) DefineFileGuest(ctx context.Context) error {
	if err := n.AwaitAPI(ctx); err != nil {
		return err
	}
	if err := n.Volumes().CreatePool(ctx, "main", v1.NewPool{}); err != nil {
		return err
	}
	d := v1.Definition{Name: FileGuest, Memory: 64 << 20, VCPUs: 1, Kernel: "kernel"}
	for _, disk := range []string{"disk0", "disk1"} {
		if err := n.uploadFile(ctx, "main/"+disk, filepath.Join(n.Build, FileSystems, disk+".raw")); err != nil {
			return err
		}
		d.Disks = append(d.Disks, v1.DefinedDisk{Volume: "main/" + disk})
	}
	_, err := n.VMs().Create(ctx, d)
	return err
}

func (n *Managed) uploadFile(ctx context.Context, volume, name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return n.Upload(ctx, volume, f, info.Size(), nil)
}

// BackUpFileGuest defines a target with a secret, and has a job back FileGuest up to it.
func (n *Managed) BackUpFileGuest(ctx context.Context, target v1.BackupTarget, secret string) error {
	key, err := repository.NewKey()
	if err != nil {
		return err
	}
	target.Secret = "target"
	for name, value := range map[string]string{target.Secret: secret, "recovery-key": key} {
		if _, err := n.Secrets().Set(ctx, name, value); err != nil {
			return err
		}
	}
	api := n.Backups()
	if _, err := api.PutTarget(ctx, target.Name, target); err != nil {
		return err
	}
	later := time.Now().UTC().Add(12 * time.Hour).Format("15:04")
	job := v1.BackupJob{Name: "once", Target: target.Name, VMs: []string{FileGuest}, At: []string{later}, VerifyWithin: "never"}
	if _, err := api.PutJob(ctx, job.Name, job); err != nil {
		return err
	}
	if _, err := api.Run(ctx, job.Name, nil); err != nil {
		return err
	}
	for wait.Sleep(ctx, time.Second) {
		all, err := api.Status(ctx)
		if err != nil {
			return err
		}
		for _, s := range all {
			if s.Error != "" {
				return fmt.Errorf("the backup of %s: %s", s.VM, s.Error)
			}
			if s.VM == FileGuest && s.Last != "" && !s.Requested {
				return nil
			}
		}
	}
	return errors.New("the backup has not ended")
}

// FirstListing lists a path, and repeats that while the helper VM starts. An emulator can take longer than a request waits.
func (n *Managed) FirstListing(ctx context.Context, source v1.FileSource, path string) (client.Files, v1.FileListing, error) {
	for files := n.Files(source); ; {
		l, err := files.List(ctx, path, "")
		if v1.CodeOf(err) != errcode.Timeout {
			return files.Of(l), l, err
		}
	}
}
