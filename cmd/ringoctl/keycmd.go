package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"ringo/api/keys"
	"ringo/ctl/workstation"
)

// initCommand makes the keys of an installation.
func (r *remote) initCommand() *cobra.Command {
	user := "admin"
	c := &cobra.Command{
		Use: "init [NODE ADDRESS]", Short: "make the keys of an installation: for its nodes, for this PC, and for a first user",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 0 && len(args) != 2 {
				return fmt.Errorf("%w: found %d arguments %q, expected none, or a node with its address", errUsage, len(args), args)
			}
			return nil
		},
	}
	c.Flags().StringVar(&user, "user", user, "name of the first user")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		dir, err := configFolder(r.folder)
		if err != nil {
			return err
		}
		if err := errors.Join(keys.CheckUserName(user), checkNode(args)); err != nil {
			return err
		}
		login, err := workstation.CreateKeys(dir, user)
		if err != nil {
			return err
		}
		if len(args) == 2 {
			if err := (&workstation.Contexts{Current: args[0], Nodes: map[string]string{args[0]: args[1]}}).Save(dir); err != nil {
				return err
			}
		}
		fmt.Fprint(cmd.OutOrStdout(), login)
		fmt.Fprintf(cmd.ErrOrStderr(), "The keys are in %s; back that folder up. The password is shown only now.\n"+
			"A node gets its keys from ringoctl node adopt, or in a bundle that is made from now on.\n", dir)
		return nil
	}
	return c
}

// checkNode validates the node's name, if one is given.
func checkNode(args []string) error {
	if len(args) == 0 {
		return nil
	}
	return keys.CheckName(args[0])
}
