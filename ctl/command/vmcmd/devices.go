package vmcmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

const bitLockerWarning = "This changes PCR 7: BitLocker, or LUKS that is bound to the TPM, asks for its recovery key at the next start.\n" +
	"Have that key at hand, or suspend BitLocker in the guest first: manage-bde -protectors -disable C:"

func enrollCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "enroll-certificates NAME", Args: cli.Exactly(1),
		Short: "give Secure Boot of a stopped VM Microsoft's certificates of 2023",
		Long:  "Add Microsoft's certificates of 2023 to db and KEK of a stopped VM. Its other UEFI variables stay.\n\n" + bitLockerWarning,
		RunE:  cli.OnNode(enrollCertificates),
	}
	c.Flags().BoolP("yes", "y", false, "do not ask; needed without a terminal")
	return c
}

func enrollCertificates(cmd *cobra.Command, c *client.Client, args []string) error {
	name := args[0]
	e, err := c.VMs().EnrollCertificates(cmd.Context(), name, client.Any, v1.EnrollCertificates{DryRun: true})
	if err != nil {
		return cli.NeedsUpdate(err)
	}
	if len(e.Certificates) > 0 {
		fmt.Fprintln(cmd.ErrOrStderr(), bitLockerWarning)
		yes, _ := cmd.Flags().GetBool("yes")
		if cli.Asks(cmd) {
			err = cli.Confirm(cmd)
		} else if !yes {
			err = fmt.Errorf("%w; without a terminal this needs --yes", cli.ErrDeclined)
		}
		if err == nil {
			e, err = c.VMs().EnrollCertificates(cmd.Context(), name, client.Any, v1.EnrollCertificates{})
		}
		if err != nil {
			return err
		}
	}
	result := "has the certificates of 2023 already"
	if len(e.Certificates) > 0 {
		result = "enrolled " + strings.Join(e.Certificates, ", ")
	}
	return cli.Say(cmd, "%s", cli.OneLine(name+": "+result))
}

func cdromCommands() *cobra.Command {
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
		if cli.Structured(cmd) {
			return cli.Show(cmd, v, nil)
		}
		return cli.Say(cmd, "%s: cdrom %d: %s", v.Name, drive, cli.OneLine(medium.Source()))
	}
	insert := &cobra.Command{
		Use: "insert NAME MEDIUM", Args: cli.Exactly(2), RunE: cli.OnNode(change),
		Short: "put a medium into a CD drive: POOL/VOLUME, share:SHARE/PATH, image:FILE, device:NAME or san:SAN/LUN",
	}
	eject := &cobra.Command{
		Use: "eject NAME", Args: cli.Exactly(1), RunE: cli.OnNode(change),
		Short: "empty a CD drive, also if the guest has locked it",
	}
	for _, cmd := range []*cobra.Command{insert, eject} {
		cmd.Flags().IntVar(&drive, "drive", 0, "the drive's index in cdroms, from 0")
	}
	media := &cobra.Command{
		Use: "media NAME", Short: "list the ISO images that a VM can have", Args: cli.Exactly(1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			all, err := c.VMs().Media(cmd.Context(), args[0])
			if err != nil {
				return cli.NeedsUpdate(err)
			}
			return cli.Show(cmd, all, func(row func(...any)) {
				row("MEDIUM")
				for _, name := range all {
					row(name)
				}
			})
		}),
	}
	return cli.Group("cdrom", "insert and eject the media of a VM's CD drives", insert, eject, media)
}

func resizeMemoryCommand() *cobra.Command {
	return &cobra.Command{
		Use: "memory NAME SIZE", Args: cli.Exactly(2),
		Short: "resize a running guest's RAM, between memory and memory-max",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			n, err := bundle.ParseSize(args[1])
			if err != nil {
				return fmt.Errorf("%w: SIZE: %w", cli.ErrUsage, err)
			}
			v, err := c.VMs().Get(cmd.Context(), args[0])
			if err == nil {
				v, err = c.VMs().ResizeMemory(cmd.Context(), v.Name, v.Version, n)
			}
			if err != nil {
				return err
			}
			if cli.Structured(cmd) {
				return cli.Show(cmd, v, nil)
			}
			return cli.Say(cmd, "%s: the guest is asked to have %s", v.Name, cli.Size(n))
		}),
	}
}
