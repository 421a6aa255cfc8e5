package vmcmd

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
)

func sendKeysCommand() *cobra.Command {
	var k v1.Keys
	c := &cobra.Command{
		Use: "send-keys NAME [KEYS...]", Args: cli.Between(1, 65), Short: "type text and press keys on a VM's keyboard",
		Long: "Types the text, and then presses each combination of keys. A combination has dashes between its keys.\n" +
			"A key is a character, f1 to f12, or one of: ctrl, alt, altgr, shift, win, menu, enter, esc, tab, space, backspace,\n" +
			"insert, delete, home, end, pageup, pagedown, up, down, left, right, print, sysrq, pause, capslock, numlock,\n" +
			"scrolllock, minus.",
		Example: "  ringoctl vm send-keys win ctrl-alt-delete\n  ringoctl vm send-keys win --text-file - enter",
	}
	c.Flags().StringVar(&k.Text, "text", "", "characters to type")
	file := c.Flags().String("text-file", "", "a file with characters to type, such as a password; - asks for them, or reads the standard input")
	c.Flags().StringVar(&k.Keyboard, "keyboard", "", "the guest's keyboard layout (default: the VM's key keyboard)")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
		k.Keys = args[1:]
		switch {
		case k.Text != "" && *file != "":
			return fmt.Errorf("%w: give --text or --text-file", cli.ErrUsage)
		case k.Text == "" && *file == "" && len(k.Keys) == 0:
			return fmt.Errorf("%w: give keys or a text", cli.ErrUsage)
		case *file != "":
			if k.Text, err = cli.ReadSecret(cmd, *file, "text to type"); err != nil {
				return fmt.Errorf("--text-file: %w", err)
			}
		}
		if err := c.VMs().SendKeys(cmd.Context(), args[0], k); err != nil {
			return cli.Explain(cli.NeedsUpdate(err), func(p v1.Problem) string { return argumentOfKeys(p.Field, k.Keys, *file) })
		}
		return cli.Say(cmd, "%s: the keys were sent", args[0])
	})
	return c
}

// argumentOfKeys returns what the user has written for a field of v1.Keys.
func argumentOfKeys(field string, keys []string, file string) string {
	if i, err := strconv.Atoi(strings.TrimSuffix(strings.TrimPrefix(field, "keys["), "]")); err == nil && i >= 0 && i < len(keys) {
		return keys[i]
	}
	switch {
	case field == "text" && file != "":
		return "--text-file"
	case field == "text", field == "keyboard":
		return "--" + field
	}
	return field
}
