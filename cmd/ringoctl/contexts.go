package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/keys"
	"ringo/ctl/workstation"
)

// choose finds name and address of the node to talk to.
func (r *remote) choose(dir string) (name, address string, err error) {
	if name, address, ok := strings.Cut(r.node, "="); ok {
		return name, address, nil
	}
	c, err := workstation.ReadContexts(dir)
	if err != nil {
		return "", "", err
	}
	name = r.node
	if name == "" {
		name = c.Current
	}
	if address := c.Nodes[name]; address != "" {
		return name, address, nil
	}
	if len(c.Nodes) == 0 {
		return "", "", errors.New("no node is known; adopt a new one with ringoctl node adopt, or name an installed one with: ringoctl context set NAME ADDRESS")
	}
	return "", "", fmt.Errorf("found the node %q, there are %s; name another with: ringoctl context set NAME ADDRESS", name, strings.Join(slices.Sorted(maps.Keys(c.Nodes)), ", "))
}

// suggestOtherNodes adds the other contexts to the error of a default node that is unreachable.
func (r *remote) suggestOtherNodes(err error) error {
	failed, ok := errors.AsType[*url.Error](err)
	if !ok || r.node != "" || errors.Is(err, context.Canceled) {
		return err
	}
	dir, _ := configFolder(r.folder) // the connection has needed it too
	c, unreadable := workstation.ReadContexts(dir)
	if unreadable != nil || len(c.Nodes) < 2 || !strings.Contains(failed.URL, c.Nodes[c.Current]) {
		return err
	}
	delete(c.Nodes, c.Current)
	return fmt.Errorf("%w\n%s is unreachable; choose another node with --node or ringoctl context use: %s",
		err, c.Current, strings.Join(slices.Sorted(maps.Keys(c.Nodes)), ", "))
}

// addressOf is the address of a node that the user has named before.
func (r *remote) addressOf(name string) (string, error) {
	dir, err := configFolder(r.folder)
	if err != nil {
		return "", err
	}
	c, err := workstation.ReadContexts(dir)
	if err != nil {
		return "", err
	}
	if c.Nodes[name] == "" {
		return "", fmt.Errorf("no node %s is known", name)
	}
	return c.Nodes[name], nil
}

func (r *remote) contextNames() ([]string, error) {
	dir, err := configFolder(r.folder)
	if err != nil {
		return nil, err
	}
	c, err := workstation.ReadContexts(dir)
	if err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(c.Nodes)), nil
}

func (r *remote) contextCommands() *cobra.Command {
	all := &cobra.Command{Use: "context", Short: "manage the nodes that ringoctl knows"}
	edit := func(f func(*workstation.Contexts, []string) error) func(*cobra.Command, []string) error {
		return func(_ *cobra.Command, args []string) error {
			dir, err := configFolder(r.folder)
			if err != nil {
				return err
			}
			c, err := workstation.ReadContexts(dir)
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
	all.AddCommand(
		&cobra.Command{Use: "list", Short: "list the nodes that are known", Args: exactly(0), RunE: func(cmd *cobra.Command, _ []string) error {
			dir, err := configFolder(r.folder)
			if err != nil {
				return err
			}
			c, err := workstation.ReadContexts(dir)
			if err != nil {
				return err
			}
			return r.show(cmd, c, func(row func(...any)) {
				row("NODE", "ADDRESS", "CURRENT")
				for _, name := range slices.Sorted(maps.Keys(c.Nodes)) {
					row(name, c.Nodes[name], yesNo(name == c.Current))
				}
			})
		}},
		&cobra.Command{Use: "set NODE ADDRESS", Short: "set a node's address, and make it the current context", Args: exactly(2), RunE: edit(func(c *workstation.Contexts, args []string) error {
			if err := keys.CheckName(args[0]); err != nil {
				return err
			}
			c.Nodes[args[0]], c.Current = args[1], args[0]
			return nil
		})},
		&cobra.Command{Use: "use NODE", Short: "switch the current context to another node", Args: exactly(1), ValidArgsFunction: r.complete(r.contextNames), RunE: edit(func(c *workstation.Contexts, args []string) error {
			c.Current = args[0]
			return known(c, args[0])
		})},
		&cobra.Command{Use: "remove NODE", Short: "forget a node", Args: exactly(1), ValidArgsFunction: r.complete(r.contextNames), RunE: edit(func(c *workstation.Contexts, args []string) error {
			if err := known(c, args[0]); err != nil {
				return err
			}
			delete(c.Nodes, args[0])
			return nil
		})},
	)
	return all
}
