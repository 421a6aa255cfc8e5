package vmcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/nbdbridge"
	"ringo/internal/limits"
)

// The range of --keep, which is the API's.
const minKeep, maxKeep = time.Minute, 366 * 24 * time.Hour

// nbdFlags are the flags of vm nbd.
type nbdFlags struct {
	keyFile, since, keep string
	skip                 []string
}

func nbdCommand() *cobra.Command {
	var f nbdFlags
	c := &cobra.Command{
		Use:   "nbd NAME[@SNAPSHOT] [-- PROGRAM...]",
		Short: "serve a VM's disks and their changed blocks by NBD on this PC, for another backup program",
		Long: "Serves all disks at one instant, read-only, as the exports disk0, disk1 and so on: while the program runs, or\n" +
			"else until Ctrl-C. Each has the contexts base:allocation and qemu:dirty-bitmap:since. The JSON on the standard\n" +
			"output has the new checkpoint, the disks and the VM's definition. The program finds it in the file\n" +
			"$RINGO_NBD_JSON, and the socket in $RINGO_NBD_SOCKET. Its own output goes to the standard error.",
	}
	c.Flags().StringVar(&f.keyFile, "key-file", "", "leave a checkpoint for the next run; the file names the chain of backups, and is made if it is missing")
	c.Flags().StringVar(&f.since, "since", "", "the checkpoint of the last good run, since which the bitmap counts; empty: all is dirty")
	c.Flags().StringVar(&f.keep, "keep", "14d", "the time after which the node deletes the new checkpoint")
	c.Flags().StringArrayVar(&f.skip, "skip-disk", nil, "leave out a disk, by its volume or its number from 0")
	return nbdbridge.Command(c, func(ctx context.Context, s *nbdbridge.Session, node *client.Client, name string) error {
		vm, err := f.request(c, name)
		if err != nil {
			return err
		}
		return s.ServeVM(ctx, node, vm)
	})
}

func (f *nbdFlags) request(cmd *cobra.Command, arg string) (vm nbdbridge.VM, err error) {
	name, snapshot, err := cutSnapshot(arg)
	if err != nil {
		return vm, err
	}
	skipped, err := ParseSkipped(f.skip, []string{name})
	if err != nil {
		return vm, err
	}
	vm = nbdbridge.VM{Name: name, Export: skipped[name]}
	vm.Export.Snapshot = snapshot
	switch {
	case f.keyFile == "" && (cmd.Flags().Changed("since") || cmd.Flags().Changed("keep")):
		return vm, fmt.Errorf("%w: --since and --keep need --key-file", cli.ErrUsage)
	case f.keyFile == "":
		return vm, nil
	case snapshot != "":
		return vm, fmt.Errorf("%w: --key-file: a user's snapshot cannot be a checkpoint; leave out @%s", cli.ErrUsage, snapshot)
	}
	if f.since != "" {
		if vm.Since, err = nbdbridge.ParseCheckpoint(f.since); err != nil {
			return vm, fmt.Errorf("%w: --since: %w", cli.ErrUsage, err)
		}
	}
	keep, err := cli.ParseLength("--keep", f.keep)
	if err != nil {
		return vm, err
	}
	if keep < minKeep || keep > maxKeep {
		return vm, fmt.Errorf("%w: --keep: found %s, expected 1m to 366d", cli.ErrUsage, f.keep)
	}
	vm.Export.Checkpoint = v1.NewCheckpoint{Keep: int(keep / time.Second), Notes: checkpointNotes(f.keyFile)}
	if vm.Export.Key, err = f.loadKey(cmd); err != nil {
		return vm, fmt.Errorf("--key-file: %w", err)
	}
	return vm, nil
}

func (f *nbdFlags) loadKey(cmd *cobra.Command) (string, error) {
	if f.since != "" { // a new key would begin another chain, and leave the old checkpoint behind
		if _, err := os.Stat(f.keyFile); err != nil {
			return "", err
		}
	}
	key, made, err := nbdbridge.LoadKey(f.keyFile)
	if made && err == nil {
		cli.Note(cmd, f.keyFile)("has a new key; each run of this chain needs it")
	}
	return key, err
}

// checkpointNotes tells an administrator who finds a checkpoint where to ask.
func checkpointNotes(keyFile string) string {
	notes := "checkpoint for " + limits.Cut(filepath.Base(keyFile), 100)
	if host, err := os.Hostname(); err == nil {
		notes += " on " + limits.Cut(host, 100)
	}
	return notes
}

// defineFromNBDCommand completes a restore by another backup program.
func defineFromNBDCommand() *cobra.Command {
	return &cobra.Command{
		Use: "define FILE", Args: cli.Exactly(1),
		Short: "define a VM from the JSON of vm nbd, with its ID, UEFI variables and TPM, once its volumes are restored",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			text, err := cli.ReadInput(cmd, args[0], limits.RestoreRequestBytes)
			if err != nil {
				return err
			}
			var saved nbdbridge.VMDescription
			if err := json.Unmarshal(text, &saved); err != nil {
				return fmt.Errorf("%s is not the JSON of ringoctl vm nbd: %w", args[0], err)
			}
			if saved.Restore.Text == "" {
				return fmt.Errorf("%s is not the JSON of ringoctl vm nbd: restore.text is missing", args[0])
			}
			r := saved.Restore // of which a file may not choose the fields that replace a VM
			if err := c.Exports().Restore(cmd.Context(), v1.RestoreVM{Name: r.Name, Text: r.Text, NVRAM: r.NVRAM, Identity: r.Identity}); err != nil {
				return err
			}
			return errors.Join(cli.Say(cmd, "%s: defined", cli.OneLine(r.Name)), warnOfMissingVolumes(cmd, c, r.Name))
		}),
	}
}

// warnOfMissingVolumes names the volumes of a VM that have not been restored yet.
func warnOfMissingVolumes(cmd *cobra.Command, c *client.Client, name string) error {
	v, err := c.VMs().Get(cmd.Context(), name)
	if err != nil {
		return err
	}
	for _, d := range v.Definition.Disks {
		if d.Volume == "" {
			continue
		}
		if _, err := c.Volumes().Details(cmd.Context(), d.Volume); err != nil && cli.ExitCode(err) == cli.ExitAbsent {
			cli.Warn(cmd, []string{"the VM cannot start until its volume " + d.Volume + " is restored"})
		}
	}
	return nil
}
