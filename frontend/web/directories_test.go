package web_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/testkit/logintest"
	"ringo/testkit/tier"
)

// TestOIDCInTheBrowser sets a provider up on the page, and logs in by it.
func TestOIDCInTheBrowser(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	provider := logintest.StartZitadel(t, "../../build", "https://"+s.Address+v1.OIDCRedirectPath("sso"))
	provider.SetUsers(map[string][]string{"ann": {"staff", "shop-team"}, "guest": {"staff"}})
	_, err := s.As("ann").Secrets().Set(t.Context(), "oidc", logintest.ClientSecret)
	require.NoError(t, err)
	p := logIn(t, s)
	p.Click("Users")
	p.See("No directories")
	p.Click("New directory")
	p.Fill("Name", "sso")
	p.Choose("Type", "OpenID Connect")
	p.Fill("Issuer", provider.Issuer)
	p.Fill("Client ID", logintest.Client)
	p.Fill("Name of the secret", "oidc")
	p.Fill("Group 1", "auditors")
	p.Click("Add a group")
	p.Fill("Group 2", "shop-team")
	p.Choose("Role of group 2", "Operator: start, stop, consoles")
	p.Fill("Tags of group 2", "shop")
	p.Fill("CA of the server", provider.CA)
	p.Picture("directory")
	submit(p)
	p.Click("Test sso")
	p.See("The directory sso answers.")
	p.Picture("directories")
	p.Click("Log out")

	enter := func(user string) {
		p.Click("Log in with sso")
		p.See("Username:")
		p.Eval(`username.value = "` + user + `"; password.value = "` + logintest.Password(user) + `"`)
		p.Click("Login")
	}
	enter("guest")
	p.See("The user is in no group that has a role")
	p.Picture("login")
	enter("ann")
	p.See("sso/ann (Operator)")
	p.Click(".account")
	p.Click("Token for ringoctl")
	c := client.New(client.Config{Address: s.Address, Node: s.Name, Authority: s.Keys.Authority(), Token: shownSecret(p)})
	defer c.Close()
	session, err := c.Logins().Session(t.Context())
	require.NoError(t, err)
	require.Equal(t, v1.Names("shop"), session.Tags)
	submit(p)
	p.Click("Log out")
	p.See("The first user")
	_, err = c.Logins().Session(t.Context())
	require.ErrorContains(t, err, "the session has ended")
	require.Empty(t, p.Errors())
}

func TestLDAPInTheBrowser(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	ldap := logintest.StartSlapd(t, "../../build")
	ldap.AddUser("eve")
	ldap.Add(logintest.GroupDN("ops"), "objectClass", "groupOfNames", "member", logintest.UserDN("eve"))
	s := servertest.New(t, withPage(t))
	_, err := s.As("ann").Secrets().Set(t.Context(), "ldap", logintest.ReaderPassword)
	require.NoError(t, err)
	p := logIn(t, s)
	p.Click("Users")
	p.See("No directories")
	p.Click("New directory")
	p.Fill("Name", "corp")
	p.Fill("Servers", "ldaps://127.0.0.1:"+ldap.TLSPort)
	p.Fill("Base DN", logintest.Base)
	p.Fill("Account for searches", logintest.Reader)
	p.Fill("Name of the secret", "ldap")
	p.Fill("Group 1", logintest.GroupDN("ops"))
	p.Fill("CA of the server", ldap.CA)
	submit(p)
	p.Click("Edit corp")
	p.Choose("Role of group 1", "Administrator: everything")
	submit(p)
	p.Click("Test corp")
	p.Fill("User to look up", "eve")
	submit(p)
	p.See("eve gets the role Administrator.")
	p.Click("Log out")
	p.Choose("Account of", "corp")
	p.Fill("User", "eve")
	p.Fill("Password", logintest.Password("eve"))
	p.Picture("login-ldap")
	p.Key("Enter")
	p.See("corp/eve (Administrator)")
	require.Empty(t, p.Errors())
}
