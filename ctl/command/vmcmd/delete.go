package vmcmd

import (
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
)

func deleteCommand() *cobra.Command {
	var disks bool
	var o v1.DeleteWithDisks
	c := &cobra.Command{
		Use: "delete NAME", Args: cli.Exactly(1),
		Short: "delete a VM that is off; its volumes stay, unless --with-disks moves them to the trash",
	}
	c.Flags().BoolVar(&disks, "with-disks", false, "move the volumes that only this VM uses to the trash")
	c.Flags().BoolVar(&o.Snapshots, "with-snapshots", false, "with --with-disks: delete its snapshots too, for good")
	c.Flags().BoolVar(&o.DiscardTPM, "discard-tpm", false, "discard its TPM, for good; without a terminal a VM with a TPM needs this")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		if o.Snapshots && !disks {
			return fmt.Errorf("%w: --with-snapshots needs --with-disks", cli.ErrUsage)
		}
		v, err := c.VMs().Get(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		if tpm := v.Definition.TPM; tpm != nil && *tpm && !o.DiscardTPM && cli.Asks(cmd) {
			if err := cli.Ask(cmd, "The TPM of %s is discarded for good. Disks that are bound to it then need their recovery keys.", v.Name); err != nil {
				return err
			}
			o.DiscardTPM = true
		} else if !disks {
			if err := cli.Ask(cmd, "The definition of %s is deleted for good; its volumes stay.", v.Name); err != nil {
				return err
			}
		}
		var volumes []v1.DeletedVolume
		switch {
		case disks:
			if err = confirmDisks(cmd, c, &v, o); err == nil {
				volumes, err = c.VMs().DeleteWithDisks(cmd.Context(), v.Name, v.Version, o)
			}
		case o.DiscardTPM:
			err = c.VMs().DeleteWithTPM(cmd.Context(), v.Name, v.Version)
		default:
			err = c.VMs().Delete(cmd.Context(), v.Name, v.Version)
		}
		var refusal *v1.Error
		if !disks && errors.As(err, &refusal) && refusal.Status == http.StatusForbidden {
			if me, unknown := c.Logins().Session(cmd.Context()); unknown == nil && me.Role == v1.RoleOwn {
				refusal.Advise("an owner deletes a VM with its disks: add --with-disks")
			}
		}
		if err != nil {
			return cli.NeedsUpdate(err)
		}
		err = cli.Say(cmd, "%s: deleted", v.Name)
		listDeleted(cmd.OutOrStdout(), volumes, "in the trash; ringoctl volume restore brings it back")
		return err
	})
	return cli.AddYesFlag(c)
}

// confirmDisks tells a person at a terminal what becomes of a VM's volumes, and asks.
func confirmDisks(cmd *cobra.Command, c *client.Client, v *v1.VM, o v1.DeleteWithDisks) error {
	if !cli.Asks(cmd) {
		return nil
	}
	o.DryRun = true
	volumes, err := c.VMs().DeleteWithDisks(cmd.Context(), v.Name, v.Version, o)
	if err != nil {
		return err
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "The VM %s will be deleted.\n", v.Name)
	listDeleted(cmd.ErrOrStderr(), volumes, "goes to the trash")
	return cli.Confirm(cmd)
}

func listDeleted(out io.Writer, volumes []v1.DeletedVolume, trashed string) {
	for _, v := range volumes {
		what := trashed
		if v.Kept != "" {
			what = "stays: " + v.Kept
		} else if v.ForGood {
			what = "deleted for good, since its live restore has not ended"
		}
		fmt.Fprintln(out, cli.OneLine(v.Name+": "+what))
	}
}
