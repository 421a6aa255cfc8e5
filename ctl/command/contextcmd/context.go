package contextcmd

import (
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"ringo/api/keys"
	"ringo/ctl/cli"
	"ringo/ctl/workstation"
)

func New() *cobra.Command {
	edit := func(f func(*workstation.Contexts, []string) error) func(*cobra.Command, []string) error {
		return func(cmd *cobra.Command, args []string) error {
			c, dir, err := cli.Contexts(cmd)
			if err != nil {
				return err
			}
			if err := f(c, args); err != nil {
				return err
			}
			return c.Save(dir)
		}
	}
	known := func(c *workstation.Contexts, name string) error {
		if c.Nodes[name] == "" {
			return fmt.Errorf("found the node %q, there are %q", name, slices.Sorted(maps.Keys(c.Nodes)))
		}
		return nil
	}
	return cli.Complete(cli.Group("context", "manage the nodes that ringoctl knows",
		&cobra.Command{Use: "list", Short: "list the nodes that are known", Args: cli.Exactly(0), RunE: func(cmd *cobra.Command, _ []string) error {
			c, _, err := cli.Contexts(cmd)
			if err != nil {
				return err
			}
			return cli.Show(cmd, c, func(row func(...any)) {
				row("NODE", "ADDRESS", "CURRENT")
				for _, name := range slices.Sorted(maps.Keys(c.Nodes)) {
					row(name, c.Nodes[name], cli.YesNo(name == c.Current))
				}
			})
		}},
		&cobra.Command{Use: "set NODE ADDRESS", Aliases: []string{"create"}, Short: "set a node's address, and make it the current context", Args: cli.Exactly(2), RunE: edit(func(c *workstation.Contexts, args []string) error {
			if err := keys.CheckName(args[0]); err != nil {
				return err
			}
			c.Nodes[args[0]], c.Current = args[1], args[0]
			return nil
		})},
		&cobra.Command{Use: "use NODE", Short: "switch the current context to another node", Args: cli.Exactly(1), RunE: edit(func(c *workstation.Contexts, args []string) error {
			c.Current = args[0]
			return known(c, args[0])
		})},
		&cobra.Command{Use: "delete NODE", Aliases: []string{"remove"}, Short: "forget a node", Args: cli.Exactly(1), RunE: edit(func(c *workstation.Contexts, args []string) error {
			if err := known(c, args[0]); err != nil {
				return err
			}
			delete(c.Nodes, args[0])
			return nil
		})},
	), cli.Names{"NODE": cli.ContextNames})
}
