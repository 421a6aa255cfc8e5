package usercmd

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

func NewAudit() *cobra.Command {
	var q v1.AuditQuery
	var since string
	c := &cobra.Command{Use: "audit", Short: "show the audit log of all nodes of the cluster", Args: cli.Exactly(0)}
	f := c.Flags()
	f.StringVar(&q.User, "user", "", "only what this user did")
	f.StringVar(&q.Action, "action", "", "only this action, such as delete-vm")
	f.StringVar(&q.Object, "object", "", "only objects with this in their names")
	f.StringVar(&since, "since", "", cli.TimeHelp)
	f.IntVarP(&q.Limit, "lines", "n", 50, "how many of the newest entries")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) (err error) {
		if q.Since, err = cli.ParseTime("since", since, time.Now()); err != nil {
			return err
		}
		log, err := c.Access().Audit(cmd.Context(), q)
		if err != nil {
			return err
		}
		defer cli.Warn(cmd, log.Warnings)
		return cli.Show(cmd, log.Entries, func(row func(...any)) {
			row("TIME", "NODE", "USER", "BY", "FROM", "ACTION", "OBJECT", "RESULT", "DETAIL")
			for _, e := range slices.Backward(log.Entries) {
				detail := strings.Trim(e.Detail+"; "+e.Error, "; ")
				if e.Omitted > 0 {
					detail += fmt.Sprintf(" (%d entries before it are left out)", e.Omitted)
				}
				row(e.Time.Local().Format(time.DateTime), e.Node, e.User, strings.TrimSpace(e.By+" "+e.Token), e.From, e.Action, e.Object, e.Result, detail)
			}
		})
	})
	return c
}
