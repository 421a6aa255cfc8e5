package login

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/internal/certfile"
	lt "ringo/testkit/logintest"
	"ringo/testkit/tier"
)

func TestSamba(t *testing.T) {
	tier.Long(t)
	dc, ctx := lt.StartSamba(t, "../../../build", false), t.Context()
	ann, bob := dc.AddUser("ann"), dc.AddUser("bob", "userPrincipalName", "robert@mail.invalid")
	dc.AddGroup("team", bob)
	dc.AddGroup("ops", ann, lt.GroupDN("team"), "cn=Administrator,cn=Users,"+lt.Base)
	l := corp(dc.CA)
	l.Groups = l.Groups[:1]
	m := managerOf(t, l, dc.Dial)

	t.Run("names", func(t *testing.T) {
		for _, server := range []string{"ldaps://127.0.0.1:3269", "ldap://127.0.0.1", "ldaps://127.0.0.1"} {
			l.LDAP = []string{server}
			for typed, user := range map[string]string{
				"ann": "ann", `CORP\ann`: "ann", `corp\Ann`: "ann", `example.org\ann`: "ann", "ann@EXAMPLE.org": "ann", "ann@corp": "ann",
				"robert@mail.invalid": "bob", "bob@example.org": "bob",
			} {
				g, err := m.Password(ctx, "corp", typed, lt.Password(user))
				require.NoError(t, err, "%s at %s", typed, server)
				require.Equal(t, "corp/"+user+" "+v1.RoleOperate, g.User+" "+recheck(t, g))
			}
		}
		_, err := m.Password(ctx, "corp", "administrator@example.org", lt.AdministratorPassword)
		require.NoError(t, err)
		for _, typed := range []string{`OTHER\ann`, `EXAMPLE\ann`, "ann@mail.invalid", `CORP\`, `\ann`, `CORP\a*`, `CORP\robert@mail.invalid`} {
			_, err := m.Password(ctx, "corp", typed, lt.Password("ann"))
			require.Equal(t, ErrNoUser, err, typed)
		}
	})
	t.Run("password that must be changed", func(t *testing.T) {
		dc.Replace(bob, "pwdLastSet", "0")
		_, err := m.Password(ctx, "corp", "bob", lt.Password("bob"))
		require.Equal(t, ErrPasswordExpired, err)
		_, err = m.Password(ctx, "corp", "bob", "wrong")
		require.Equal(t, ErrPassword, err)
	})
	t.Run("Domain Users", func(t *testing.T) {
		eve, users := dc.AddUser("eve"), "CN=Domain Users,CN=Users,"+lt.Base
		_, err := m.Password(ctx, "corp", "eve", lt.Password("eve"))
		require.Equal(t, ErrNoGroup, err)
		dc.AddGroup("staff", users)
		var g *Grant
		for _, group := range []string{users, lt.GroupDN("staff")} {
			l.Groups = []bundle.LoginGroup{{Name: group, Role: v1.RoleView}, {Name: "CN=Domain Admins,CN=Users," + lt.Base, Role: v1.RoleAdminister}}
			g, err = m.Password(ctx, "corp", "eve", lt.Password("eve"))
			require.NoError(t, err, group)
			require.Equal(t, v1.RoleView, recheck(t, g))
		}
		dc.Replace(eve, "userAccountControl", "514")
		require.Equal(t, ErrDisabled.Error(), recheck(t, g))
	})
}

// The serial number is made of the time, so it is negative in about half of all runs.
func TestSambasOwnCertificates(t *testing.T) {
	tier.Long(t)
	dc := lt.StartSamba(t, "../../../build", true)
	if _, err := certfile.Read([]byte(dc.CA)); err != nil {
		require.ErrorContains(t, err, "negative serial number")
	}
	for _, server := range []string{"ldaps://dc1.example.org", "ldap://127.0.0.1"} {
		_, err := managerOf(t, corp(dc.CA, server), dc.Dial).Test(t.Context(), "corp", "")
		require.Error(t, err)
		require.Regexp(t, `(negative serial number|no subjectAltName), as Samba .*; give the server`, err.Error())
	}
}
