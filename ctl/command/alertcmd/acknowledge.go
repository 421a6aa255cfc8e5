package alertcmd

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

func acknowledgeCommand() *cobra.Command {
	var n v1.NewAcknowledgement
	c := &cobra.Command{
		Use: "acknowledge ALERT", Aliases: []string{"ack"}, Short: "note that you know of an open alert, by its ID; that holds until it clears or gets worse", Args: cli.Exactly(1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return cli.Applied(cmd)(c.Alerts().Acknowledge(cmd.Context(), args[0], n))
		}),
	}
	c.Flags().StringVar(&n.Comment, "comment", "", "what is being done about it")
	return c
}

func unacknowledgeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "unacknowledge ALERT", Short: "withdraw the acknowledgement of an alert", Args: cli.Exactly(1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return cli.Applied(cmd)(c.Alerts().Unacknowledge(cmd.Context(), args[0]))
		}),
	}
}

var openIDs = cli.FromNode(func(ctx context.Context, c *client.Client, _ []string) (ids []string, err error) {
	all, err := c.Alerts().List(ctx)
	for _, a := range all.Open {
		ids = append(ids, a.ID)
	}
	return ids, err
})

func acknowledgementOf(a v1.Alert) string {
	x := a.Acknowledged
	if x.User == "" {
		return ""
	}
	return strings.TrimSuffix(x.User+" at "+cli.LocalTime(x.Time)+": "+x.Comment, ": ")
}
