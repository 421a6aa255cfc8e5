package usercmd

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// NewToken returns ringoctl token. Without a subcommand it creates an unnamed
// token.
func NewToken() *cobra.Command {
	table := cli.TableOf((*client.Client).Access, client.Access.Tokens,
		[]any{"ID", "NAME", "USER", "ROLE", "CREATED", "EXPIRES"}, func(t *v1.ListedToken) []any {
			return []any{t.ID, t.Name, t.User, keys.LimitedRole(t.Role, t.Tags.List()), t.Created.Local().Format(time.DateTime), t.Expires.Local().Format(time.DateOnly)}
		})
	all := createTokenCommand("token", "make, list and revoke tokens for programs, which send them as Authorization: Bearer TOKEN", 0)
	all.AddCommand(
		createTokenCommand("create NAME", "make a token, and show it once", 1),
		table.List("list", "list your valid tokens; for an administrator, those of all users"), table.Show("show NAME|ID", "show one token, without its value"),
		cli.Irreversible("The token $1 is revoked for good.", &cobra.Command{Use: "delete NAME|USER/NAME|ID", Aliases: []string{"revoke"}, Short: "revoke a token on all nodes of the cluster", Args: cli.Exactly(1), RunE: cli.OnNode(revokeToken)}),
	)
	return cli.Complete(all, cli.Names{"NAME": table.Names, "create NAME": cli.Fixed()})
}

func createTokenCommand(use, about string, names int) *cobra.Command {
	var n v1.NewToken
	c := &cobra.Command{Use: use, Short: about, Args: cli.Exactly(names)}
	roleFlag(c, &n.Role, v1.RoleView)
	c.Flags().Lookup("role").Usage += "; or export, which only reads exports of VMs, as a replica does"
	tags := c.Flags().StringSlice("tag", nil, "limit the role export to the VMs with this tag; may be repeated")
	c.Flags().IntVar(&n.Days, "days", 90, "how long it is good")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		n.Name, n.Tags = cmp.Or(args...), v1.NamesOf(*tags...)
		t, err := c.Node().NewToken(cmd.Context(), n)
		if n.Name != "" && cli.ExplainVersion(err) != err {
			return errors.New("the node runs an earlier version of Ringo, whose tokens have no names; update it, or use ringoctl token")
		}
		if err != nil {
			return err
		}
		if cli.Structured(cmd) {
			return cli.Show(cmd, t, nil)
		}
		return cli.Say(cmd, "%s", t.Token)
	})
	return c
}

func revokeToken(cmd *cobra.Command, c *client.Client, args []string) error {
	all, err := c.Access().Tokens(cmd.Context())
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(t v1.ListedToken) bool {
		return args[0] != t.ID && (t.Name == "" || args[0] != t.Name && args[0] != t.User+"/"+t.Name)
	})
	switch {
	case len(all) == 0:
		return &v1.Error{Status: http.StatusNotFound, Found: "there is no valid token " + args[0], Do: "ringoctl token list shows them"}
	case len(all) > 1:
		return errors.New("several tokens have this name; give USER/NAME or the ID, as ringoctl token list shows them")
	}
	done, err := c.Access().RevokeToken(cmd.Context(), all[0].ID)
	cli.Warn(cmd, done.Warnings)
	return err
}
