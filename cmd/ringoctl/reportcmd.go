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
		Use: "report", Short: "describe the machine, for a bug report", Args: exactly(0),
		Long: "Describe the machine, for a bug report. Names of VMs, serial numbers\n" +
			"and addresses are left out; with --log they are there, since the log has them.",
	}
	c.Flags().StringVarP(&file, "output", "o", "", "file to write; must not exist")
	c.Flags().BoolVar(&log, "log", false, "also the first and the newest lines of the log, with all names in them")
	c.RunE = r.on(func(cmd *cobra.Command, n *client.Client, _ []string) error {
		var text strings.Builder
		if err := n.Report(cmd.Context(), log, &text); err != nil {
			return err
		}
		if file == "" {
			_, err := io.WriteString(cmd.OutOrStdout(), text.String())
			return err
		}
		f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		_, err = io.WriteString(textOnly(f), text.String())
		return errors.Join(err, f.Close())
	})
	return c
}
