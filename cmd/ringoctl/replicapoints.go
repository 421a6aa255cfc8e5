package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/internal/limits"
)

// pointFlag is the number of a recovery point. It refuses 0, which a node would take for the newest.
type pointFlag int

func (p *pointFlag) String() string { return strconv.Itoa(int(*p)) }
func (p *pointFlag) Type() string   { return "number" }

func (p *pointFlag) Set(text string) error {
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		return fmt.Errorf("found %s, expected the number of a recovery point, as ringoctl replica points lists it", limits.Quote(text))
	}
	*p = pointFlag(n)
	return nil
}

func (r *remote) listPointsCommand() *cobra.Command {
	return &cobra.Command{Use: "points NAME", Short: "list the recovery points of a replica, the newest first", Args: exactly(1),
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
			all, err := c.Replicas().List(cmd.Context())
			if err != nil {
				return explainVersion(err)
			}
			i := slices.IndexFunc(all, func(x v1.Replica) bool { return x.Name == args[0] })
			switch {
			case i < 0:
				return fmt.Errorf("there is no replica %s", args[0])
			case all[i].Age != nil && len(all[i].Points) == 0:
				return fmt.Errorf("the node runs an earlier version of Ringo, which has only the last sync of the replica %s", args[0])
			}
			points := append([]v1.RecoveryPoint{}, all[i].Points...)
			return r.show(cmd, points, func(row func(...any)) {
				row("POINT", "TAKEN (UTC)", "HELD")
				for _, p := range points {
					held := "-"
					if p.Held {
						held = cmp.Or(oneLine(p.Reason), "by an administrator")
					}
					row(p.Number, p.Taken.UTC().Format(time.DateTime), held)
				}
			})
		})}
}

func (r *remote) holdCommand(verb, about string, do func(client.Replicas, context.Context, string, int) error) *cobra.Command {
	return &cobra.Command{Use: verb + " NAME POINT", Short: about, Args: exactly(2),
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
			var point pointFlag
			if err := point.Set(args[1]); err != nil {
				return err
			}
			return explainVersion(do(c.Replicas(), cmd.Context(), args[0], int(point)))
		})}
}
