package nodecmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

const (
	clockLayout = "15:04:05.000"
	// maxLogPages bounds the paging through a log. No node stores that many
	// pages.
	maxLogPages = 256
)

func logCommand() *cobra.Command {
	var q v1.LogQuery
	var since, until string
	var list bool
	levels := []string{"debug", "info", "warn", "error"}
	c := &cobra.Command{
		Use: "log", Short: "print the node's log, also of earlier boots", Args: noNodeName,
		Long: "Prints the newest entries of the node's log. With --boot, --since or --until it prints\n" +
			"all that match, from the log on node.state.",
	}
	f := c.Flags()
	f.StringVar(&q.Level, "level", "info", "least important level: debug, info, warn or error")
	f.StringVarP(&q.Boot, "boot", "b", "", "only this boot: 0 is the current one, -1 the one before")
	f.StringVar(&since, "since", "", cli.TimeHelp)
	f.StringVar(&until, "until", "", "the end, written as for --since")
	f.BoolVar(&list, "list-boots", false, "list the boots whose logs the node has")
	_ = c.RegisterFlagCompletionFunc("level", cobra.FixedCompletions(levels, cobra.ShellCompDirectiveNoFileComp))
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) (err error) {
		switch stored := q.Boot+since+until != ""; {
		case !slices.Contains(levels, q.Level):
			return fmt.Errorf("%w: --level: found %q, expected debug, info, warn or error", cli.ErrUsage, q.Level)
		case list && (stored || f.Changed("level")):
			return fmt.Errorf("%w: --list-boots takes no filter", cli.ErrUsage)
		case list:
			return listBoots(cmd, c)
		case !stored:
			entries, err := c.Node().Log(cmd.Context(), q.Level)
			if err != nil {
				return err
			}
			return printLog(cmd, entries, clockLayout)
		}
		if q.Since, err = cli.ParseTime("since", since, time.Now()); err != nil {
			return err
		}
		if q.Until, err = cli.ParseTime("until", until, time.Now()); err != nil {
			return err
		}
		all, err := readHistory(cmd.Context(), c, q)
		if err != nil {
			return err
		}
		if len(all.Entries) == 0 && q.Since.After(time.Now()) {
			all.Warnings = append(all.Warnings, "--since is in the future: "+q.Since.Format(time.DateTime))
		}
		defer cli.Warn(cmd, all.Warnings)
		return printLog(cmd, all.Entries, time.DateOnly+" "+clockLayout)
	})
	return c
}

// readHistory joins all pages of a query.
func readHistory(ctx context.Context, c *client.Client, q v1.LogQuery) (all v1.LogPage, err error) {
	for range maxLogPages {
		page, err := c.Node().LogHistory(ctx, q)
		all.Entries = append(page.Entries, all.Entries...)
		all.Warnings = slices.Compact(slices.Sorted(slices.Values(append(all.Warnings, page.Warnings...))))
		if q.Before = page.Earlier; err != nil || q.Before == "" {
			return all, err
		}
	}
	all.Warnings = append(all.Warnings, "earlier entries are left out; --until shows them")
	return all, nil
}

func listBoots(cmd *cobra.Command, c *client.Client) error {
	all, err := c.Node().Boots(cmd.Context())
	if err != nil {
		return err
	}
	defer cli.Warn(cmd, all.Warnings)
	return cli.Show(cmd, all.Boots, func(row func(...any)) {
		row("BOOT", "FIRST", "LAST", "ENTRIES", "MISSING", "END")
		for _, b := range all.Boots {
			first, last := "", ""
			if b.Entries > 0 {
				first, last = b.First.Local().Format(time.DateTime), b.Last.Local().Format(time.DateTime)
			}
			row(b.Offset, first, last, b.Entries, b.Missing, b.End)
		}
	})
}

func printLog(cmd *cobra.Command, entries []v1.LogEntry, layout string) error {
	if cli.Structured(cmd) {
		return cli.Show(cmd, entries, nil)
	}
	for i, e := range entries {
		if i > 0 && e.Boot != entries[i-1].Boot {
			fmt.Fprintf(cmd.OutOrStdout(), "-- boot %d --\n", e.Boot)
		}
		printEntry(cmd.OutOrStdout(), &e, layout)
	}
	return nil
}

// printEntry prints an entry of the log; further lines of it are indented.
func printEntry(out io.Writer, e *v1.LogEntry, layout string) {
	at := e.Time.Local().Format(layout)
	for line := range strings.SplitSeq(e.Text, "\n") {
		fmt.Fprintf(out, "%s %-5s %s\n", at, cli.OneLine(e.Level), cli.OneLine(line))
		at = strings.Repeat(" ", len(at))
	}
	if e.Repeats > 0 {
		fmt.Fprintf(out, "%s       (%d times more)\n", at, e.Repeats)
	}
}
