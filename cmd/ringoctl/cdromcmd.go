package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
)

func (r *remote) cdromCommands() *cobra.Command {
	var drive int
	change := func(cmd *cobra.Command, c *client.Client, args []string) error {
		v, err := c.VMs().Get(cmd.Context(), args[0])
		var medium bundle.CDROM
		switch {
		case err != nil:
		case len(args) > 1:
			medium = bundle.ParseCDROM(args[1])
			v, err = c.VMs().Insert(cmd.Context(), v.Name, v.Version, drive, v1.DefinedCDROM(medium))
		default:
			v, err = c.VMs().Eject(cmd.Context(), v.Name, v.Version, drive)
		}
		if err != nil {
			return err
		}
		if r.output != "table" {
			return r.show(cmd, v, nil)
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: cdrom %d: %s\n", v.Name, drive, oneLine(medium.Source()))
		return err
	}
	insert := &cobra.Command{
		Use: "insert NAME MEDIUM", Args: exactly(2), ValidArgsFunction: r.vmNames(), RunE: r.on(change),
		Short: "put a medium into a CD drive: POOL/VOLUME, image:FILE, device:NAME or san:SAN/LUN",
	}
	eject := &cobra.Command{
		Use: "eject NAME", Args: exactly(1), ValidArgsFunction: r.vmNames(), RunE: r.on(change),
		Short: "empty a CD drive, also if the guest has locked it",
	}
	for _, cmd := range []*cobra.Command{insert, eject} {
		cmd.Flags().IntVar(&drive, "drive", 0, "the drive's index in cdroms, from 0")
	}
	return group("cdrom", "insert and eject the media of a VM's CD drives", insert, eject)
}
