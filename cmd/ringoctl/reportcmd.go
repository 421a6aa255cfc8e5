package main

import (
	"errors"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
)

// reportCommand is "node report". Its -o takes a file in the place of a format.
func (r *remote) reportCommand() *cobra.Command {
	file, log := "", false
	c := &cobra.Command{
		Use: "report", Short: "describe the machine, to send when something does not work", Args: exactly(0),
		Long: "Describe the machine, to send when something does not work. Names of VMs, serial numbers\n" +
			"and addresses are left out; with --log they are there, since the log has them.",
	}
	c.Flags().StringVarP(&file, "output", "o", "", "file to write; it must not be there yet")
	c.Flags().BoolVar(&log, "log", false, "also the first and the newest lines of the log, with all names in them")
	c.RunE = r.on(func(cmd *cobra.Command, n *client.Client, _ []string) error {
		var text strings.Builder
		if err := n.Report(cmd.Context(), log, &text); err != nil {
			return err
		}
		if file == "" {
			return writeLines(cmd.OutOrStdout(), text.String())
		}
		f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		return errors.Join(writeLines(f, text.String()), f.Close())
	})
	return c
}

// writeLines writes lines with their control characters made harmless.
func writeLines(to io.Writer, text string) error {
	var safe strings.Builder
	for line := range strings.Lines(text) {
		safe.WriteString(printable(strings.TrimSuffix(line, "\n")) + "\n")
	}
	_, err := io.WriteString(to, safe.String())
	return err
}
