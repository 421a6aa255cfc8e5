package usercmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// quotaFlags holds the flags of user create and user set that set a quota.
type quotaFlags struct {
	v1.Resources
	networks []string
}

func (q *quotaFlags) addTo(c *cobra.Command) {
	f := c.Flags()
	f.IntVar(&q.VCPUs, "vcpus", 0, "the quota of the role own: vCPUs of all the user's VMs")
	f.Var((*cli.SizeFlag)(&q.Memory), "memory", "their memory")
	f.Var((*cli.SizeFlag)(&q.Space), "space", "the size of their disks")
	f.StringSliceVar(&q.networks, "network", nil, "a network for new VMs; may be repeated")
}

// applyTo returns x with the values of the given flags filled in. It returns nil
// if the user gave no quota flag.
func (q *quotaFlags) applyTo(cmd *cobra.Command, x v1.Quota) *v1.Quota {
	given := false
	for name, set := range map[string]func(){
		"vcpus": func() { x.VCPUs = q.VCPUs }, "memory": func() { x.Memory = q.Memory }, "space": func() { x.Space = q.Space },
		"network": func() { x.Networks = v1.NamesOf(q.networks...) },
	} {
		if cmd.Flags().Changed(name) {
			set()
			given = true
		}
	}
	if !given {
		return nil
	}
	return &x
}

// quotaOf returns a user's present quota.
func quotaOf(ctx context.Context, a accounts, name string) (v1.Quota, error) {
	all, err := a.Users(ctx)
	if i := slices.IndexFunc(all, func(u v1.User) bool { return u.Name == name }); i >= 0 {
		return all[i].Quota, nil
	}
	return v1.Quota{}, err
}

// parseExpiry parses "never", or the last day on which the user may log in. The
// day is in this PC's time zone.
func parseExpiry(text string) (*time.Time, error) {
	if text == "never" {
		return new(time.Time), nil
	}
	day, err := time.ParseInLocation(time.DateOnly, text, time.Local)
	if err != nil {
		return nil, fmt.Errorf("%w: --expires: found %q, expected a day such as 2027-03-31, or never", cli.ErrUsage, text)
	}
	return new(day.AddDate(0, 0, 1)), nil
}

func statusOf(u *v1.User) string {
	switch {
	case u.Disabled:
		return "disabled"
	case !u.Expires.IsZero() && !time.Now().Before(u.Expires):
		return "expired"
	case !u.Expires.IsZero():
		return "until " + u.Expires.Local().Format(time.DateTime)
	}
	return "enabled"
}

func totpOf(u *v1.User) string {
	if u.RequireTOTP && !u.TOTP {
		return "required"
	}
	return cli.YesNo(u.TOTP)
}

func quotaText(q v1.Quota) string {
	if q == (v1.Quota{}) {
		return ""
	}
	return fmt.Sprintf("%d vCPUs, %s memory, %s space, networks: %s", q.VCPUs, cli.Size(q.Memory), cli.Size(q.Space), q.Networks)
}

func quotaCommand() *cobra.Command {
	return &cobra.Command{
		Use: "quota", Short: "show your own quota, and how much of it your VMs use", Args: cli.Exactly(0),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			q, err := c.Access().Quota(cmd.Context())
			if err != nil {
				return cli.NeedsUpdate(err)
			}
			return cli.Show(cmd, q, func(row func(...any)) {
				if q.Quota == (v1.Quota{}) {
					row("quota", "none")
					return
				}
				row("vcpus", fmt.Sprint(q.Used.VCPUs, " of ", q.Quota.VCPUs))
				row("memory", cli.Size(q.Used.Memory)+" of "+cli.Size(q.Quota.Memory))
				row("space", cli.Size(q.Used.Space)+" of "+cli.Size(q.Quota.Space))
				row("networks", q.Quota.Networks)
			})
		}),
	}
}
