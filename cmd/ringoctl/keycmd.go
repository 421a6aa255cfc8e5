package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/internal/workstation"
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
		if err := errors.Join(keys.CheckName(user), checkNode(args)); err != nil {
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
		fmt.Fprintf(cmd.ErrOrStderr(), "The keys are in %s. The password is shown only now.\n"+
			"Bundles that are made from now on have the keys of their node.\n", dir)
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

// withFolder makes a command that changes the installation's users.
func (r *remote) withFolder(f func(*cobra.Command, *keys.Folder, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		dir, err := configFolder(r.folder)
		if err != nil {
			return err
		}
		open, err := keys.Open(dir)
		if err != nil {
			return err
		}
		return f(cmd, open, args)
	}
}

// newBundleHint says when a change of users takes effect.
const newBundleHint = "Nodes know it when they start with a bundle that is made from now on."

func (r *remote) userCommands() *cobra.Command {
	all := &cobra.Command{Use: "user", Short: "manage users; nodes learn of changes by new bundles"}
	role := v1.RoleView
	add := &cobra.Command{Use: "add USER", Short: "add a user, and show the password", Args: exactly(1)}
	add.Flags().StringVar(&role, "role", role, strings.Join(keys.Roles(), ", ")+": each may do what the ones before it may")
	_ = add.RegisterFlagCompletionFunc("role", cobra.FixedCompletions(keys.Roles(), cobra.ShellCompDirectiveNoFileComp))
	add.RunE = r.withFolder(func(cmd *cobra.Command, f *keys.Folder, args []string) error {
		password, err := f.AddUser(args[0], role)
		return printPassword(cmd, args[0], password, err)
	})
	names := r.complete(func() (names []string, err error) {
		dir, err := configFolder(r.folder)
		if err != nil {
			return nil, err
		}
		f, err := keys.Open(dir)
		if err != nil {
			return nil, err
		}
		for _, u := range f.Users() {
			names = append(names, u.Name)
		}
		return names, nil
	})
	all.AddCommand(add,
		&cobra.Command{Use: "list", Short: "list the users", Args: exactly(0), RunE: r.withFolder(func(cmd *cobra.Command, f *keys.Folder, _ []string) error {
			type user struct {
				Name string `json:"name"`
				Role string `json:"role"`
			}
			var users []user
			for _, u := range f.Users() {
				users = append(users, user{u.Name, u.Role})
			}
			return r.show(cmd, users, func(row func(...any)) {
				row("USER", "ROLE")
				for _, u := range users {
					row(u.Name, u.Role)
				}
			})
		})},
		&cobra.Command{Use: "password USER", Short: "give a user a new password, which ends the user's tokens", Args: exactly(1), ValidArgsFunction: names, RunE: r.withFolder(func(cmd *cobra.Command, f *keys.Folder, args []string) error {
			password, err := f.NewPassword(args[0])
			return printPassword(cmd, args[0], password, err)
		})},
		&cobra.Command{Use: "remove USER", Short: "remove a user", Args: exactly(1), ValidArgsFunction: names, RunE: r.withFolder(func(cmd *cobra.Command, f *keys.Folder, args []string) error {
			if err := f.RemoveUser(args[0]); err != nil {
				return err
			}
			fmt.Fprintln(cmd.ErrOrStderr(), newBundleHint)
			return nil
		})},
		&cobra.Command{Use: "export USER DIR", Short: "write what a user needs for ringoctl on another PC: a folder for its --config", Args: exactly(2), ValidArgsFunction: names, RunE: r.withFolder(func(_ *cobra.Command, f *keys.Folder, args []string) error {
			if filepath.Clean(args[1]) == filepath.Clean(f.Path) {
				return fmt.Errorf("%s is the folder of this PC's own keys; choose another", args[1])
			}
			return f.WriteUser(args[0], args[1])
		})},
	)
	return all
}

func printPassword(cmd *cobra.Command, user, password string, err error) error {
	if err != nil {
		return err
	}
	fmt.Fprintf(cmd.OutOrStdout(), "user      %s\npassword  %s\n", user, password)
	fmt.Fprintln(cmd.ErrOrStderr(), "The password is shown only now. "+newBundleHint)
	return nil
}

func (r *remote) tokenCommand() *cobra.Command {
	var n v1.NewToken
	c := &cobra.Command{Use: "token", Short: "make a token for a program, which sends it as Authorization: Bearer TOKEN", Args: exactly(0)}
	c.Flags().StringVar(&n.Role, "role", v1.RoleView, strings.Join(keys.Roles(), ", "))
	c.Flags().IntVar(&n.Days, "days", 90, "how long it is good")
	c.RunE = r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		t, err := c.Node().NewToken(cmd.Context(), n)
		if err != nil {
			return err
		}
		if r.output != "table" {
			return r.show(cmd, t, nil)
		}
		_, err = fmt.Fprintln(cmd.OutOrStdout(), printable(t.Token))
		return err
	})
	return c
}
