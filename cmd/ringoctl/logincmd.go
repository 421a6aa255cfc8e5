package main

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/workstation"
)

// sessionTarget returns the folder, and how to reach the chosen node without a token or a certificate.
func (r *remote) sessionTarget() (dir string, c client.Config, err error) {
	if dir, err = configFolder(r.folder); err == nil {
		c, err = r.clientConfig()
	}
	c.Token, c.User, c.Via = "", nil, ""
	return dir, c, err
}

func (r *remote) loginCommand() *cobra.Command {
	var file string
	login := &cobra.Command{
		Use: "login [DIRECTORY/USER]", Short: "log in to a node as the user of a directory", Args: atMost(0, 1),
		Long: "With a user of an LDAP directory it asks for the password. Without, it asks for the token that the page shows under My account, " +
			"as after a login by OIDC. Later commands for this node use the session.",
		RunE: func(cmd *cobra.Command, args []string) error {
			dir, config, err := r.sessionTarget()
			if err != nil {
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
			fmt.Fprintf(cmd.OutOrStdout(), "logged in to %s as %s, with the role %s\n", config.Node, oneLine(s.User), s.Role)
			return workstation.SaveSession(dir, config.Node, config.Token)
		},
	}
	login.Flags().StringVarP(&file, "file", "f", "-", "the file with the password or the token; - asks, or reads the standard input")
	return login
}

func beginSession(cmd *cobra.Command, config client.Config, file string, user []string) (token string, err error) {
	if len(user) == 0 {
		token, err = readSecret(cmd, file, "token from My account on the page of "+config.Node)
		if token = strings.TrimSpace(token); err == nil && !strings.HasPrefix(token, v1.SessionTokenPrefix) {
			err = errors.New("this is no token of a session; those begin with " + v1.SessionTokenPrefix)
		}
		return token, err
	}
	password, err := readSecret(cmd, file, "password of "+user[0])
	if err != nil {
		return "", err
	}
	c := client.New(config)
	defer c.Close()
	return c.Logins().Login(cmd.Context(), v1.Login{User: user[0], Password: password})
}

func (r *remote) logoutCommand() *cobra.Command {
	return &cobra.Command{Use: "logout", Short: "end the session of ringoctl login", Args: exactly(0), RunE: func(cmd *cobra.Command, _ []string) error {
		dir, config, err := r.sessionTarget()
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
