package usercmd

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/workstation"
)

func NewDirectory() *cobra.Command {
	table := cli.TableOf((*client.Client).Logins, client.Logins.List,
		[]any{"NAME", "SERVER", "GROUPS", "PROBLEM"}, func(d *v1.DirectoryStatus) []any {
			var groups []string
			for _, g := range d.Definition.Groups {
				groups = append(groups, strings.TrimSuffix(g.Role+":"+strings.Join(g.Tags, ","), ":")+"="+g.Name)
			}
			return []any{d.Name, cmp.Or(d.Definition.OIDC, strings.Join(d.Definition.LDAP, ",")), strings.Join(groups, "; "), d.Problem}
		})
	put := putDirectoryCommands(table)
	return table.Group("directory", "manage logins by LDAP, Active Directory and OIDC", "list the directories",
		put[0], put[1],
		&cobra.Command{Use: "test NAME [USER]", Short: "reach a directory from this node, and show what a user of LDAP would get", Args: cli.Between(1, 2), RunE: cli.OnNode(testDirectory)},
		cli.DeleteOf((*client.Client).Logins, client.Logins.Delete, "delete a directory, which ends the sessions of its users", "The directory $1 is deleted, and the sessions of its users end."),
		&cobra.Command{
			Use: "export DIR", Short: "write a folder for the --config of ringoctl login; it has no secret", Args: cli.Exactly(1),
			RunE: func(cmd *cobra.Command, args []string) error {
				if _, err := os.Stat(filepath.Join(args[0], keys.UserFile)); err == nil {
					return fmt.Errorf("%s has the key of a user; choose another folder", args[0])
				}
				return exportFolder(cmd, args[0], func(f *keys.Folder) error { return f.WriteAuthority(args[0]) })
			},
		})
}

func testDirectory(cmd *cobra.Command, c *client.Client, args []string) error {
	found, err := c.Logins().Test(cmd.Context(), args[0], strings.Join(args[1:], ""))
	if err != nil {
		return err
	}
	return cli.Show(cmd, found, func(row func(...any)) {
		row("directory", args[0]+" answers")
		if found.User == "" {
			return
		}
		row("user", keys.ExternalName(args[0], found.User))
		row("groups", strings.Join(found.Groups, "; "))
		row("role", cmp.Or(found.Role, "none, so no access"))
		row("tags", strings.Join(found.Tags, ","))
	})
}

// parseGroup reads ROLE[:TAG,...]=GROUP.
func parseGroup(text string) (v1.DirectoryGroup, error) {
	rights, name, _ := strings.Cut(text, "=")
	role, tags := keys.SplitRole(rights)
	if name == "" || !keys.Allows(role, v1.RoleMonitor) {
		return v1.DirectoryGroup{}, fmt.Errorf("%w: --group: found %q, expected ROLE=GROUP or ROLE:TAG,TAG=GROUP", cli.ErrUsage, text)
	}
	return v1.DirectoryGroup{Name: name, Role: role, Tags: tags}, nil
}

func putDirectoryCommands(table *cli.Table[v1.DirectoryStatus]) []*cobra.Command {
	var d v1.Directory
	var ca string
	var groups []string
	add := &cobra.Command{
		Use: "create NAME", Short: "add a directory to all nodes", Args: cli.Exactly(1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if len(groups)+len(d.Groups) == 0 {
				return fmt.Errorf("%w: give at least one --group; nobody has access without", cli.ErrUsage)
			}
			for _, text := range groups {
				g, err := parseGroup(text)
				if err != nil {
					return err
				}
				d.Groups = append(d.Groups, g)
			}
			if ca != "" {
				var err error
				if d.CA, err = cli.ReadCertificates(cmd, "ca", ca); err != nil {
					return err
				}
			}
			err := cli.Applied(cmd)(c.Logins().Set(cmd.Context(), args[0], d))
			if err == nil && d.OIDC != "" {
				fmt.Fprintf(cmd.OutOrStdout(), "Register https://NODE%s with the provider, for each name or address by which browsers reach a node.\n", v1.OIDCRedirectPath(args[0]))
			}
			return err
		}),
	}
	f := add.Flags()
	f.StringSliceVar(&d.LDAP, "ldap", nil, "ldaps://HOST[:PORT] of a server, or ldap:// for StartTLS; may be repeated")
	f.StringVar(&d.Base, "base", "", "the `DN` below which users and groups are")
	f.StringVar(&d.User, "login", "", "the account with which the nodes search, whose password is in --secret")
	f.StringVar(&d.OIDC, "oidc", "", "the `URL` of the OIDC issuer")
	f.StringVar(&d.Client, "client", "", "the `ID` of the OIDC client")
	f.StringSliceVar(&d.Hosts, "host", nil, "HOST[:PORT] of an OIDC endpoint that is not on the issuer's host; may be repeated")
	f.StringSliceVar(&d.Scopes, "scope", nil, "the scopes besides openid, in the place of the usual ones")
	f.StringArrayVar(&d.Parameters, "parameter", nil, "NAME=VALUE for the OIDC authorization request, such as prompt=consent; may be repeated")
	f.StringVar(&d.GroupsClaim, "groups-claim", "", "the claim with a user's groups; by default groups")
	f.StringVar(&d.NameFrom, "name-from", "", "the attribute or claim with a user's name")
	f.StringArrayVar(&groups, "group", nil, "ROLE=GROUP, or ROLE:TAG,TAG=GROUP for only some VMs; for LDAP, GROUP is a DN; may be repeated")
	f.StringVar(&d.Secret, "secret", "", "the `NAME` of the secret with the password or the client's secret")
	f.StringVar(&ca, "ca", "", "the `FILE` with the servers' CA, if that is no public one")
	f.StringVar(&d.Proxy, "proxy", "", "http://HOST:PORT of a proxy that takes CONNECT")
	return table.CreateAndSet(add, func(_ *cobra.Command, _ *client.Client, old *v1.DirectoryStatus) error {
		d = old.Definition
		if f.Changed("group") {
			d.Groups = nil
		}
		if f.Changed("ca") {
			d.CA = ""
		}
		return nil
	})
}

// sessionTarget returns the folder, and how to reach the chosen node without a token or a certificate.
func sessionTarget(cmd *cobra.Command) (dir string, c client.Config, err error) {
	if dir, err = cli.KeyFolder(cmd); err == nil {
		c, err = cli.ClientConfig(cmd)
	}
	c.Token, c.User, c.Via = "", nil, ""
	return dir, c, err
}

func NewLogin() *cobra.Command {
	var file string
	login := &cobra.Command{
		Use: "login [DIRECTORY/USER]", Short: "log in to a node as the user of a directory", Args: cli.Between(0, 1),
		Long: "With a user of an LDAP directory it asks for the password. Without, it asks for the token that the page shows under My account, " +
			"as after a login by OIDC. Later commands for this node use the session.",
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, config, err := sessionTarget(cmd)
			if err != nil {
				return err
			}
			if err := showBanner(cmd, config); err != nil {
				return err
			}
			if config.Token, err = beginSession(cmd, config, file, args); err != nil {
				return err
			}
			c := client.New(config)
			defer c.Close()
			s, err := c.Logins().Session(cmd.Context())
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "logged in to %s as %s, with the role %s\n", config.Node, cli.OneLine(s.User), s.Role)
			return workstation.SaveSession(dir, config.Node, config.Token)
		},
	}
	login.Flags().StringVarP(&file, "file", "f", "-", "the file with the password or the token; - asks, or reads the standard input")
	return login
}

func beginSession(cmd *cobra.Command, config client.Config, file string, user []string) (token string, err error) {
	if len(user) == 0 {
		token, err = cli.ReadSecret(cmd, file, "token from My account on the page of "+config.Node)
		if token = strings.TrimSpace(token); err == nil && !strings.HasPrefix(token, v1.SessionTokenPrefix) {
			err = errors.New("this is no token of a session; those begin with " + v1.SessionTokenPrefix)
		}
		return token, err
	}
	password, err := cli.ReadSecret(cmd, file, "password of "+user[0])
	if err != nil {
		return "", err
	}
	c := client.New(config)
	defer c.Close()
	return c.Logins().Login(cmd.Context(), v1.Login{User: user[0], Password: password})
}

func NewLogout() *cobra.Command {
	return &cobra.Command{Use: "logout", Short: "end the session of ringoctl login", Args: cli.Exactly(0), RunE: func(cmd *cobra.Command, _ []string) error {
		dir, config, err := sessionTarget(cmd)
		if err != nil {
			return err
		}
		if config.Token, err = workstation.Session(dir, config.Node); err != nil || config.Token == "" {
			return err
		}
		c := client.New(config)
		defer c.Close()
		err = c.Logins().Logout(cmd.Context())
		if e, ok := errors.AsType[*v1.Error](err); ok && e.Status == http.StatusUnauthorized { // it has ended by itself
			err = nil
		}
		return errors.Join(err, workstation.SaveSession(dir, config.Node, ""))
	}}
}
