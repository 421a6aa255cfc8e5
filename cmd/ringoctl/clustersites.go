package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
)

func (r *remote) preferSiteCommand() *cobra.Command {
	var none bool
	c := &cobra.Command{
		Use: "prefer-site [NAME]", Args: atMost(0, 1), Short: "set the site that keeps quorum when the link between the sites is cut",
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
			site := strings.Join(args, "")
			if none == (site != "") {
				return fmt.Errorf("%w: give either the name of a site or --none", errUsage)
			}
			if err := c.Cluster().PreferSite(cmd.Context(), site); err != nil {
				return err
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "the preferred site is %s\n", oneLine(cmp.Or(site, "the one with the most nodes")))
			return err
		}),
	}
	c.Flags().BoolVar(&none, "none", false, "prefer the site with the most nodes")
	return c
}

// writeSites prints the sites of a cluster, if it has any.
func writeSites(out io.Writer, x *v1.Cluster) error {
	members, votes := map[string][]string{}, map[string]int{}
	for _, m := range x.Members {
		if members[m.Site] = append(members[m.Site], m.Name); m.Votes {
			votes[m.Site]++
		}
	}
	if len(members[""]) == len(x.Members) {
		return nil
	}
	fmt.Fprintln(out)
	return writeTable(out, func(row func(...any)) {
		row("SITE", "PREFERRED", "VOTES", "NODES")
		for _, site := range slices.Sorted(maps.Keys(members)) {
			row(cmp.Or(site, "(none)"), yesNo(site != "" && site == x.PreferredSite), votes[site], strings.Join(members[site], ", "))
		}
	})
}
