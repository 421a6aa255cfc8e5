package login

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/v1"
	lt "ringo/testkit/logintest"
	"ringo/testkit/memnet"
	"ringo/testkit/tier"
)

func corp(ca string, servers ...string) *bundle.Login {
	return &bundle.Login{
		Name: "corp", LDAP: servers, Base: lt.Base, User: lt.Reader, Secret: "ldap", CA: ca,
		Groups: []bundle.LoginGroup{{Name: lt.GroupDN("ops"), Role: v1.RoleOperate}, {Name: "CN=Viewers, DC=example, DC=org", Role: v1.RoleView}},
	}
}

func TestSlapd(t *testing.T) {
	tier.Long(t)
	s, ctx := lt.StartSlapd(t, "../../../build"), t.Context()
	const odd = `o(d)d*\, ü`
	for _, user := range []string{"ann", "bob", "eve", "pat", "twin", odd} {
		s.AddUser(user)
	}
	s.Add("cn=other twin,"+lt.Base, "objectClass", "inetOrgPerson", "sn", "twin", "uid", "twin", "userPassword", lt.Password("twin"))
	s.Add(lt.GroupDN("team"), "objectClass", "groupOfUniqueNames", "uniqueMember", lt.UserDN("bob"), "uniqueMember", lt.GroupDN("ops")) // a cycle
	s.Add(lt.GroupDN("ops"), "objectClass", "groupOfNames", "member", lt.UserDN("ann"), "member", lt.UserDN(odd), "member", lt.UserDN("twin"), "member", lt.GroupDN("team"))
	s.Add(lt.GroupDN("viewers"), "objectClass", "posixGroup", "gidNumber", "1", "memberUid", "pat")
	s.Add("cn=ops,"+lt.UserDN("eve"), "objectClass", "groupOfNames", "member", lt.UserDN("eve")) // a namesake
	s.Add("ou=far,"+lt.Base, "objectClass", "referral", "objectClass", "extensibleObject", "ref", "ldap://127.0.0.1:"+s.StartTLSPort+"/"+lt.Base)

	l := corp(s.CA)
	m := managerOf(t, l, nil)
	enter := func(user, role string) *Grant {
		g, err := m.Password(ctx, "corp", user, lt.Password(user))
		require.NoError(t, err, user)
		require.Equal(t, "corp/"+user, g.User)
		require.Equal(t, role, recheck(t, g), user)
		return g
	}
	for _, server := range []string{"ldap://127.0.0.1:" + s.StartTLSPort, "ldaps://127.0.0.1:" + s.TLSPort} {
		l.LDAP, l.CA = []string{server}, ""
		_, err := m.Password(ctx, "corp", "ann", lt.Password("ann"))
		require.ErrorContains(t, err, "certificate")
		l.CA = s.CA
		enter("ann", v1.RoleOperate)
	}
	for _, c := range []struct {
		user, password string
		want           error
	}{
		{"ann", "wrong", ErrPassword}, {"ann", "", ErrPassword}, {"", "x", ErrNoUser}, {"nobody", "x", ErrNoUser},
		{"an*", lt.Password("ann"), ErrNoUser}, {"ann)(uid=ann", lt.Password("ann"), ErrNoUser}, {"ann\x00", lt.Password("ann"), ErrNoUser},
		{"eve", "wrong", ErrPassword}, {"eve", lt.Password("eve"), ErrNoGroup},
		{"twin", lt.Password("twin"), Denied("the directory has several users of this name")},
	} {
		_, err := m.Password(ctx, "corp", c.user, c.password)
		require.Equal(t, c.want, err, "%q", c.user)
	}
	g, err := m.Password(ctx, "corp", "ANN", lt.Password("ann"))
	require.NoError(t, err)
	require.Equal(t, "corp/ann", g.User)
	_, err = m.Test(ctx, "corp", "")
	require.NoError(t, err)

	ann := g
	bob := enter("bob", v1.RoleOperate)
	pat := enter("pat", v1.RoleView)
	other := enter(odd, v1.RoleOperate)
	s.Remove(lt.UserDN("ann"))
	s.AddUser("ann")
	require.Equal(t, ErrNoUser.Error(), recheck(t, ann), "a new user of the same name")
	s.Remove(lt.GroupDN("team"))
	require.Equal(t, ErrNoGroup.Error(), recheck(t, bob))
	s.Replace(lt.UserDN("pat"), "pwdAccountLockedTime", lockedForever)
	require.Equal(t, ErrDisabled.Error(), recheck(t, pat))

	l.Secret = "wrong"
	require.Equal(t, v1.RoleOperate, recheck(t, other), "that is no answer about the user")
	require.Contains(t, m.Problem("corp"), "the node's own login")
	l.Secret, l.Base = "ldap", "ou=far,"+lt.Base
	_, err = m.Password(ctx, "corp", "ann", lt.Password("ann"))
	require.ErrorContains(t, err, "Referral")
	require.Equal(t, ErrNoLogin.Error(), recheck(t, other))
	l.Base, l.Groups[0].Name = lt.Base, lt.GroupDN("typo")
	_, err = m.Test(ctx, "corp", "")
	require.ErrorContains(t, err, "shows no group")
}

var operator = lt.Account{GUID: "1", Groups: []string{lt.GroupDN("ops")}, Control: "512"}

func TestActiveDirectory(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*lt.Account)
		want   string
	}{
		"stays":    {func(a *lt.Account) { a.Expires = "9223372036854775807" }, v1.RoleOperate},
		"disabled": {func(a *lt.Account) { a.Control = "514" }, ErrDisabled.Error()},
		"expired":  {func(a *lt.Account) { a.Expires = "125911583990000000" }, ErrDisabled.Error()}, // a second before the fake clock's start
		"expires":  {func(a *lt.Account) { a.Expires = "125911584600000000" }, v1.RoleOperate},
		"no group": {func(a *lt.Account) { a.Groups = nil }, ErrNoGroup.Error()},
		"removed":  {func(a *lt.Account) { a.GUID = "" }, ErrNoUser.Error()},
		"namesake": {func(a *lt.Account) { a.GUID = "2" }, ErrNoUser.Error()},
	} {
		inMemory(t, name, func(t *testing.T, l net.Listener, n *memnet.Network) {
			dc, a := lt.ServeController(t, l), operator
			dc.Set("ann", a)
			m := managerOf(t, corp(dc.CA, "ldaps://127.0.0.99"), n.Dial)
			g, err := m.Password(t.Context(), "corp", "Ann@example.org", lt.Password("ann"))
			require.NoError(t, err)
			require.Equal(t, "corp/ann", g.User)
			c.change(&a)
			dc.Set("ann", a)
			require.Equal(t, c.want, recheck(t, g))

			dc.Set("ann", lt.Account{GUID: "1", Groups: operator.Groups})
			_, err = m.Password(t.Context(), "corp", "ann", lt.Password("ann"))
			require.ErrorContains(t, err, "cannot read the attribute userAccountControl")
			_, err = m.Password(t.Context(), "corp", "ann", "")
			require.Equal(t, ErrPassword, err)
		})
	}
}

// A server that fails costs its share of the time once, and then the next one answers.
func TestFailingLDAPServers(t *testing.T) {
	send := func(text string) func(io.ReadWriter) {
		return func(c io.ReadWriter) {
			_, _ = io.WriteString(c, text)
			lt.Hang(c)
		}
	}
	trickle := func(c io.ReadWriter) {
		for _, b := range []byte("\x30\x7f\x04\x7d" + strings.Repeat("x", 100)) {
			_, _ = c.Write([]byte{b})
			time.Sleep(time.Second)
		}
	}
	const slow = timeout + 5*time.Second
	for name, c := range map[string]struct {
		fault  func(io.ReadWriter)
		within time.Duration
	}{
		"hangs": {lt.Hang, slow}, "trickles": {trickle, slow}, "closes": {func(io.ReadWriter) {}, time.Second},
		"many messages": {send(strings.Repeat("\x30\x82\x10\x07\x02\x01\x63\x04\x82\x10\x00"+strings.Repeat("x", 4096), 70)), time.Second},
		"deep":          {send(strings.Repeat("\x30\x80", 100)), time.Second},
		"1 GiB":         {send("\x30\x84\x40\x00\x00\x00"), time.Second},
		"empty":         {send("\x30\x05\x02\x01\x01\x61\x00"), time.Second},
	} {
		inMemory(t, name, func(t *testing.T, l net.Listener, n *memnet.Network) {
			bad, good := lt.ServeController(t, l), lt.ServeController(t, n.Listen("127.0.0.99:3269"))
			bad.Fail(c.fault)
			good.Set("ann", operator)
			definition, began := corp(bad.CA, "ldaps://127.0.0.99"), time.Now()
			m := managerOf(t, definition, n.Dial)
			_, err := m.Password(t.Context(), "corp", "ann", lt.Password("ann"))
			require.Error(t, err)
			require.False(t, IsDenied(err))
			require.LessOrEqual(t, time.Since(began), c.within)

			*definition = *corp(bad.CA+good.CA, "ldaps://127.0.0.99", "ldaps://127.0.0.99:3269")
			g, err := m.Password(t.Context(), "corp", "ann", lt.Password("ann"))
			require.NoError(t, err)
			began = time.Now()
			require.Equal(t, v1.RoleOperate, recheck(t, g))
			require.Less(t, time.Since(began), time.Second)
		})
	}
}

func TestFreeIPAsCompatTreeAndExpiredPasswords(t *testing.T) {
	tier.Long(t)
	s := lt.StartSlapd(t, "../../../build")
	s.AddUser("ann")
	s.Add(lt.GroupDN("ops"), "objectClass", "posixGroup", "gidNumber", "1", "memberUid", "ann")
	s.Add("cn=compat,"+lt.Base, "objectClass", "organizationalRole")
	s.Add("cn=users,cn=compat,"+lt.Base, "objectClass", "organizationalRole")
	s.Add("uid=ann,cn=users,cn=compat,"+lt.Base, "objectClass", "account")
	m := managerOf(t, corp(s.CA, "ldaps://127.0.0.1:"+s.TLSPort), nil)
	_, err := m.Password(t.Context(), "corp", "ann", lt.Password("ann"))
	require.NoError(t, err)

	s.Add("cn=policy,"+lt.Base, "objectClass", "organizationalRole", "objectClass", "pwdPolicy", "pwdAttribute", "userPassword", "pwdMaxAge", "1")
	s.Replace(lt.UserDN("ann"), "pwdPolicySubentry", "cn=policy,"+lt.Base)
	s.Replace(lt.UserDN("ann"), "userPassword", "new")
	require.Eventually(t, func() bool {
		_, err := m.Password(t.Context(), "corp", "ann", "new")
		return err == ErrPasswordExpired
	}, 20*time.Second, 200*time.Millisecond)
	_, err = m.Password(t.Context(), "corp", "ann", "wrong")
	require.Equal(t, ErrPassword, err)
}
