package vmcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// faultToleranceFlags holds the flags of vm protect that change the VM's
// definition.
type faultToleranceFlags struct {
	on   bool
	site string
}

func (f *faultToleranceFlags) addTo(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.on, "fault-tolerant", false, "keep a secondary that takes over without a restart, and wait until it can; =false ends that")
	cmd.Flags().StringVar(&f.site, "secondary-site", "", "the site of the secondary (default: that of the VM)")
}

func (f *faultToleranceFlags) given(cmd *cobra.Command) bool {
	return cmd.Flags().Changed("fault-tolerant") || cmd.Flags().Changed("secondary-site")
}

// apply writes the given flags into an HA VM's definition. A flag that is not
// given keeps its current value.
func (f *faultToleranceFlags) apply(cmd *cobra.Command, c *client.Client, v *v1.VM) error {
	on, site := f.on, f.site
	if !cmd.Flags().Changed("fault-tolerant") {
		on = v.Latest().FaultTolerant
	}
	if on && !cmd.Flags().Changed("secondary-site") {
		site = v.Latest().SecondarySite
	}
	if !on && site != "" {
		return fmt.Errorf("%w: --secondary-site needs --fault-tolerant", cli.ErrUsage)
	}
	if err := c.VMs().SetFaultTolerance(cmd.Context(), v.Name, client.Any, on, site); err != nil {
		return cli.Explain(cli.NeedsUpdate(err), func(p v1.Problem) string { return p.Field })
	}
	if !on {
		return cli.Say(cmd, "%s: is not fault-tolerant", v.Name)
	}
	if v.State == v1.StateRunning && (v.FaultTolerance == nil || v.FaultTolerance.State != v1.FTProtected) {
		cli.Note(cmd, v.Name)("waiting until its memory is copied to a secondary")
	}
	secondary, err := c.VMs().AwaitSecondary(cmd.Context(), v.Name)
	switch {
	case err != nil:
		return err
	case secondary == "":
		return cli.Say(cmd, "%s: is fault-tolerant, and gets a secondary when it starts", v.Name)
	}
	return cli.Say(cmd, "%s: is fault-tolerant, with its secondary on %s", v.Name, cli.OneLine(secondary))
}
