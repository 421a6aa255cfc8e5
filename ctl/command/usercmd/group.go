package usercmd

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

const groupRoleHelp = "a built-in or a custom role; ringoctl role list shows them"

// NewGroup returns the commands for local groups.
func NewGroup() *cobra.Command {
	table := cli.TableOf((*client.Client).Access, client.Access.Groups, []any{"NAME", "ROLE", "TAGS", "MEMBERS", "COMMENT"}, func(g *v1.Group) []any {
		return []any{g.Name, g.Role, g.Tags, g.Members, g.Comment}
	})
	return table.Group("group", "give a role to several local users at once", "list the groups", createGroupCommand(), setGroupCommand(),
		cli.DeleteOf((*client.Client).Access, applied(client.Access.RemoveGroup), "delete a group; its members stay", "The group $1 is deleted, and its members lose its role."))
}

// applied adapts a request that removes something to cli.DeleteOf.
func applied(remove func(client.Access, context.Context, string) (v1.AccessChange, error)) func(client.Access, context.Context, string) (v1.Applied, error) {
	return func(a client.Access, ctx context.Context, name string) (v1.Applied, error) {
		done, err := remove(a, ctx, name)
		return v1.Applied{Warnings: done.Warnings}, err
	}
}

func createGroupCommand() *cobra.Command {
	var g v1.Group
	c := &cobra.Command{Use: "create NAME", Short: "create a group on all nodes of the cluster", Args: cli.Exactly(1)}
	f := c.Flags()
	f.StringVar(&g.Role, "role", v1.RoleView, groupRoleHelp)
	tags := f.StringSlice("tag", nil, "limit the role to the VMs with this tag; may be repeated")
	members := f.StringSlice("member", nil, "a local `USER`; may be repeated")
	f.StringVar(&g.Comment, "comment", "", "what the group is for")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		if err := checkTags(cmd, *tags); err != nil {
			return err
		}
		g.Name, g.Tags, g.Members = args[0], v1.NamesOf(*tags...), v1.NamesOf(*members...)
		done, err := c.Access().AddGroup(cmd.Context(), g)
		return report(cmd, "", done, err)
	})
	return c
}

func setGroupCommand() *cobra.Command {
	var change v1.GroupChange
	c := &cobra.Command{Use: "set NAME", Short: "change a group's role or members; open sessions follow at once", Args: cli.Exactly(1)}
	f := c.Flags()
	f.StringVar(&change.Role, "role", "", groupRoleHelp)
	tags := f.StringSlice("tag", nil, "limit the role to the VMs with this tag; may be repeated")
	f.BoolVar(&change.AllVMs, "all-vms", false, "remove that limit")
	add := f.StringSlice("add-member", nil, "a local `USER` who joins; may be repeated")
	remove := f.StringSlice("remove-member", nil, "a `USER` who leaves; may be repeated")
	comment := f.String("comment", "", "what the group is for")
	c.MarkFlagsMutuallyExclusive("tag", "all-vms")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		if err := checkTags(cmd, *tags); err != nil {
			return err
		}
		change.Tags, change.Add, change.Remove = v1.NamesOf(*tags...), v1.NamesOf(*add...), v1.NamesOf(*remove...)
		if f.Changed("comment") {
			change.Comment = comment
		}
		if change == (v1.GroupChange{}) {
			return fmt.Errorf("%w: give what changes, such as --role or --add-member", cli.ErrUsage)
		}
		done, err := c.Access().ChangeGroup(cmd.Context(), args[0], change)
		return report(cmd, "", done, err)
	})
	return c
}

// NewRole returns the commands for custom roles.
func NewRole() *cobra.Command {
	roles := func(a client.Access, ctx context.Context) ([]v1.Role, error) {
		all, err := a.Roles(ctx)
		return all.Roles, err
	}
	table := cli.TableOf((*client.Client).Access, roles, []any{"NAME", "BUILT-IN", "RIGHTS", "GROUPS", "COMMENT"}, func(r *v1.Role) []any {
		return []any{r.Name, cli.YesNo(r.BuiltIn), r.Rights, r.Groups, r.Comment}
	})
	put := putRoleCommands(table)
	return table.Group("role", "define roles of your own, which groups give to users", "list the built-in and the custom roles", put[0], put[1],
		&cobra.Command{Use: "rights", Short: "list the rights that a custom role can have", Args: cli.Exactly(0), RunE: cli.OnNode(listRights)},
		cli.DeleteOf((*client.Client).Access, applied(client.Access.RemoveRole), "delete a custom role that no group has", "The role $1 is deleted."))
}

func listRights(cmd *cobra.Command, c *client.Client, _ []string) error {
	all, err := c.Access().Roles(cmd.Context())
	if err != nil {
		return err
	}
	return cli.Show(cmd, all.Rights, func(row func(...any)) {
		row("RIGHT", "PART OF", "ALLOWS")
		for _, r := range all.Rights {
			row(r.Name, r.Role, r.Text)
		}
	})
}

func putRoleCommands(table *cli.Table[v1.Role]) []*cobra.Command {
	var rights []string
	var comment string
	create := &cobra.Command{
		Use: "create NAME", Short: "create a role that has some rights besides those of the role view", Args: cli.Exactly(1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			done, err := c.Access().PutRole(cmd.Context(), args[0], v1.RoleDefinition{Rights: v1.NamesOf(rights...), Comment: comment})
			return report(cmd, "", done, err)
		}),
	}
	create.Flags().StringSliceVar(&rights, "right", nil, "one of ringoctl role rights; may be repeated")
	create.Flags().StringVar(&comment, "comment", "", "what the role is for")
	_ = create.RegisterFlagCompletionFunc("right", cobra.FixedCompletions(keys.RightsOf(v1.RoleAdminister).Names(), cobra.ShellCompDirectiveNoFileComp))
	return table.CreateAndSet(create, func(_ *cobra.Command, _ *client.Client, old *v1.Role) error {
		rights, comment = old.Rights.List(), old.Comment
		return nil
	})
}
