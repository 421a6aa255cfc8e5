package usercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
)

// accounts is where the user commands act: in the key folder, from where changes go to all nodes that
// this PC knows; or, on a PC without it, on one node and its cluster.
type accounts interface {
	Users(ctx context.Context) ([]v1.User, error)
	AddUser(ctx context.Context, u v1.NewUser) (v1.AccessChange, error)
	ChangeUser(ctx context.Context, name string, c v1.UserChange) (v1.AccessChange, error)
	RemoveUser(ctx context.Context, name string) (v1.AccessChange, error)
}

// folderAccounts are the accounts of the key folder.
type folderAccounts struct{ *keys.Folder }

func (f folderAccounts) Users(context.Context) (all []v1.User, _ error) {
	for _, u := range f.Folder.Users() {
		all = append(all, u.Describe())
	}
	return all, nil
}

func (f folderAccounts) AddUser(_ context.Context, u v1.NewUser) (done v1.AccessChange, err error) {
	done.Password, err = f.Folder.Add(u)
	return done, err
}

func (f folderAccounts) ChangeUser(_ context.Context, name string, c v1.UserChange) (done v1.AccessChange, err error) {
	err = f.Folder.ChangeUser(name, func(u *keys.User) { done.Password = u.Apply(c) })
	return done, err
}

func (f folderAccounts) RemoveUser(_ context.Context, name string) (v1.AccessChange, error) {
	return v1.AccessChange{}, f.Folder.RemoveUser(name)
}

// withAccounts makes the function of a user command.
func withAccounts(f func(*cobra.Command, accounts, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		_, err := withUserSync(cmd, func(open *keys.Folder) error { return f(cmd, folderAccounts{open}, args) })
		if errors.Is(err, keys.ErrNone) {
			return cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
				return f(cmd, c.Access(), args)
			})(cmd, args)
		}
		return err
	}
}

// withUserSync runs a function on the key folder, between two exchanges with the nodes. It prints warnings,
// and reports whether there were any.
func withUserSync(cmd *cobra.Command, f func(*keys.Folder) error) (warned bool, err error) {
	open, err := cli.OpenKeys(cmd)
	if err != nil {
		return false, err
	}
	s, err := NewUserSync(cmd, open)
	if err != nil {
		return false, err
	}
	defer s.Close()
	if err := s.Pull(cmd.Context()); err != nil {
		return false, err
	}
	if err = f(open); err == nil {
		s.push(cmd.Context())
	}
	cli.Warn(cmd, s.warnings)
	return len(s.warnings) > 0, err
}

// report prints the outcome of a change of a user.
func report(cmd *cobra.Command, user string, done v1.AccessChange, err error) error {
	if err != nil {
		return err
	}
	if done.Password != "" {
		err = cli.ShowPassword(cmd, user, done.Password)
	}
	cli.Warn(cmd, done.Warnings)
	return err
}

// roleFlag adds --role to a command.
func roleFlag(c *cobra.Command, role *string, usual string) {
	c.Flags().StringVar(role, "role", usual, strings.Join(keys.Roles(), ", ")+": each may do what the ones before it may")
	_ = c.RegisterFlagCompletionFunc("role", cobra.FixedCompletions(keys.Roles(), cobra.ShellCompDirectiveNoFileComp))
}

const noRoleHelp = "; or none, for a user who gets roles only from groups"

const tagHelp = "limit the role view, operate or own to the VMs with this tag; may be repeated"

func New() *cobra.Command {
	table := &cli.Table[v1.User]{
		Head: []any{"USER", "ROLE", "TAGS", "TOTP", "STATUS", "QUOTA", "GROUPS"}, Row: func(u *v1.User) []any {
			return []any{u.Name, u.Role, u.Tags, totpOf(u), statusOf(u), quotaText(u.Quota), u.Groups}
		},
		Fetch: func(cmd *cobra.Command, args []string) (all []v1.User, err error) {
			err = withAccounts(func(cmd *cobra.Command, a accounts, _ []string) (err error) {
				all, err = a.Users(cmd.Context())
				return err
			})(cmd, args)
			return all, err
		},
	}
	all := cli.Group("user", "create, change and delete users, at once on all nodes",
		table.List("list", "list the users"), table.Show("show USER", "show one user"), addUserCommand(), setUserCommand(), importUsersCommand(), quotaCommand(),
		&cobra.Command{Use: "password USER", Short: "give a user a new password, which ends the user's sessions and tokens", Args: cli.Exactly(1), RunE: withAccounts(func(cmd *cobra.Command, a accounts, args []string) error {
			done, err := a.ChangeUser(cmd.Context(), args[0], v1.UserChange{NewPassword: true})
			return report(cmd, args[0], done, err)
		})},
		cli.Irreversible("The user $1 is deleted, with all sessions, tokens and certificates.", &cobra.Command{Use: "delete USER", Aliases: []string{"remove"}, Short: "delete a user, whose sessions, consoles, tokens and certificates end", Args: cli.Exactly(1), RunE: withAccounts(func(cmd *cobra.Command, a accounts, args []string) error {
			done, err := a.RemoveUser(cmd.Context(), args[0])
			return report(cmd, args[0], done, err)
		})}),
		&cobra.Command{Use: "export USER DIR", Short: "write what a user needs for ringoctl on another PC: a folder for its --config", Args: cli.Exactly(2), RunE: func(cmd *cobra.Command, args []string) error {
			return exportFolder(cmd, args[1], func(f *keys.Folder) error { return f.WriteUser(args[0], args[1]) })
		}},
		&cobra.Command{Use: "sync", Short: "exchange changes of users between the key folder and all nodes that this PC knows", Args: cli.Exactly(0), RunE: func(cmd *cobra.Command, _ []string) error {
			warned, err := withUserSync(cmd, func(*keys.Folder) error { return nil })
			if err == nil && warned {
				err = errors.New("not all nodes have stored the users")
			}
			return err
		}},
	)
	return cli.Complete(all, cli.Names{"USER": userNames, "create USER": cli.Fixed()})
}

// userNames lists the users in the key folder. Without a key folder it lists
// the node's users.
func userNames(cmd *cobra.Command, args []string) (names []string, err error) {
	f, err := cli.OpenKeys(cmd)
	if err != nil {
		return cli.Listed("/v1/users")(cmd, args)
	}
	for _, u := range f.Users() {
		names = append(names, u.Name)
	}
	return names, nil
}

func addUserCommand() *cobra.Command {
	var u v1.NewUser
	var tags []string
	var file string
	var quota quotaFlags
	c := &cobra.Command{Use: "create USER", Aliases: []string{"add"}, Short: "create a user, with a generated password or a chosen one", Args: cli.Exactly(1)}
	c.Flags().StringVar(&file, "password-file", "", "read the first password from this `FILE`; - asks for it, or reads the standard input")
	roleFlag(c, &u.Role, v1.RoleView)
	c.Flags().Lookup("role").Usage += noRoleHelp
	quota.addTo(c)
	c.Flags().StringSliceVar(&tags, "tag", nil, tagHelp)
	c.RunE = withAccounts(func(cmd *cobra.Command, a accounts, args []string) error {
		if err := cmp.Or(checkTags(cmd, tags), checkRole(u.Role)); err != nil {
			return err
		}
		if cmd.Flags().Changed("password-file") {
			var err error
			if u.Password, err = cli.ReadSecret(cmd, file, "password of "+args[0]); err != nil {
				return err
			}
			if u.Password == "" {
				return errors.New("the password is empty")
			}
		}
		u.Name, u.Tags, u.Quota = args[0], v1.NamesOf(tags...), *cmp.Or(quota.applyTo(cmd, v1.Quota{}), &v1.Quota{})
		done, err := a.AddUser(cmd.Context(), u)
		return report(cmd, u.Name, done, err)
	})
	return c
}

// checkRole refuses a name that may be a custom role's. The key folder and the node would only list their own roles.
func checkRole(role string) error {
	if role == "" || keys.IsBuiltIn(role) {
		return nil
	}
	return fmt.Errorf("found the role %q; there are %q and none, and a group gives a custom role", role, keys.Roles())
}

// checkTags refuses an empty --tag, as from a variable that is not set: the user would get all VMs.
func checkTags(cmd *cobra.Command, tags []string) error {
	if cmd.Flags().Changed("tag") && (len(tags) == 0 || slices.Contains(tags, "")) {
		return fmt.Errorf("%w: --tag is empty", cli.ErrUsage)
	}
	return nil
}

func setUserCommand() *cobra.Command {
	var change v1.UserChange
	var tags []string
	c := &cobra.Command{Use: "set USER", Short: "change a user's role, quota or one-time codes, or disable the user", Args: cli.Exactly(1)}
	roleFlag(c, &change.Role, "")
	c.Flags().Lookup("role").Usage += noRoleHelp
	c.Flags().StringSliceVar(&tags, "tag", nil, tagHelp)
	c.Flags().BoolVar(&change.AllVMs, "all-vms", false, "remove that limit")
	c.Flags().BoolVar(&change.ResetTOTP, "reset-totp", false, "let the user log in without a one-time code")
	var quota quotaFlags
	quota.addTo(c)
	f := c.Flags()
	noQuota := f.Bool("no-quota", false, "remove the quota, so that the user creates no VMs")
	disable := f.Bool("disable", false, "refuse the user's password, certificates and tokens, and end the sessions")
	enable := f.Bool("enable", false, "accept them again")
	expires := f.String("expires", "", "the user's last `DAY`, such as 2027-03-31, or never")
	requireTOTP := f.Bool("require-totp", false, "have the user set up one-time codes at the next login by password; --require-totp=false ends that")
	c.MarkFlagsMutuallyExclusive("disable", "enable")
	for _, name := range []string{"vcpus", "memory", "space", "network"} {
		c.MarkFlagsMutuallyExclusive("no-quota", name)
	}
	c.RunE = withAccounts(func(cmd *cobra.Command, a accounts, args []string) error {
		present, err := quotaOf(cmd.Context(), a, args[0])
		if err = cmp.Or(checkTags(cmd, tags), checkRole(change.Role), err); err != nil {
			return err
		}
		change.Quota = quota.applyTo(cmd, present)
		if *noQuota {
			change.Quota = new(v1.Quota)
		}
		if *disable || *enable {
			change.Disabled = disable
		}
		if f.Changed("require-totp") {
			change.RequireTOTP = requireTOTP
		}
		if f.Changed("expires") {
			if change.Expires, err = parseExpiry(*expires); err != nil {
				return err
			}
		}
		if change.Tags = v1.NamesOf(tags...); change == (v1.UserChange{}) || change.Tags != "" && change.AllVMs {
			return fmt.Errorf("%w: give what changes, such as --role, --disable, or one of --tag and --all-vms", cli.ErrUsage)
		}
		done, err := a.ChangeUser(cmd.Context(), args[0], change)
		return report(cmd, args[0], done, err)
	})
	return c
}
