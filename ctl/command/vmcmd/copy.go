package vmcmd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

func copyCommand() *cobra.Command {
	return &cobra.Command{
		Use: "copy SOURCE DESTINATION", Short: "copy a file to or from a guest, by its agent", Args: cli.Exactly(2),
		Long: "One side is NAME:PATH in a guest, and the other a file of this PC. A file that exists is replaced.\n" +
			"A destination may be a folder; in a guest it then ends with a slash.",
		Example: "  ringoctl vm copy nginx.conf web:/etc/nginx/\n  ringoctl vm copy web:/var/log/syslog .",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			source, from := cutGuestPath(args[0])
			destination, to := cutGuestPath(args[1])
			switch {
			case (source == "") == (destination == ""):
				return fmt.Errorf("%w: exactly one side must be NAME:PATH, such as web:/etc/hosts", cli.ErrUsage)
			case source == "":
				return copyToGuest(cmd, c, from, destination, to)
			}
			return copyFromGuest(cmd, c, source, from, to)
		}),
	}
}

// cutGuestPath splits NAME:PATH. For a file on this PC, vm is empty.
func cutGuestPath(arg string) (vm, path string) {
	if vm, path, ok := strings.Cut(arg, ":"); ok && bundle.IsName(vm) && filepath.VolumeName(arg) == "" {
		return vm, path
	}
	return "", arg
}

func copyToGuest(cmd *cobra.Command, c *client.Client, file, vm, path string) error {
	f, err := cli.OpenImage(file)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	switch {
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s is not a regular file", file)
	case info.Size() > v1.MaxGuestFile:
		return fmt.Errorf("%s has more than %d MiB; copy it over the network", file, v1.MaxGuestFile>>20)
	case strings.TrimRight(path, `/\`) != path:
		path += filepath.Base(file)
	}
	if err := c.VMs().WriteGuestFile(cmd.Context(), vm, path, f); err != nil {
		return err
	}
	return cli.Say(cmd, "%s:%s: written", vm, path)
}

// copyFromGuest copies a file from a guest. It replaces the local file only
// once the copy is complete.
func copyFromGuest(cmd *cobra.Command, c *client.Client, vm, path, file string) error {
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		file = filepath.Join(file, path[strings.LastIndexAny(path, `/\`)+1:])
	} else if err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file", file)
	}
	f, err := os.CreateTemp(filepath.Dir(file), ".ringoctl-*")
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	defer os.Remove(f.Name())
	if err := errors.Join(c.VMs().ReadGuestFile(cmd.Context(), vm, path, f), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), file); err != nil {
		return err
	}
	return cli.Say(cmd, "%s: written", file)
}
