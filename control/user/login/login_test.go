package login

import (
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/outbound"
	"ringo/testkit/logintest"
	"ringo/testkit/memnet"
)

// managerOf has one directory, which the test may change between its steps.
func managerOf(t *testing.T, l *bundle.Login, dial outbound.Dialer) *Manager {
	secrets := map[string]string{"ldap": logintest.ReaderPassword, "oidc": logintest.ClientSecret, "wrong": "wrong"}
	return New(Config{
		Logins: func() []bundle.Login { return []bundle.Login{*l} }, Dial: dial, Warnf: t.Logf,
		Secret: func(name string) (string, error) { return secrets[name], nil },
	})
}

// inMemory runs a test on a fake clock, with a listener at 127.0.0.99:636.
func inMemory(t *testing.T, name string, test func(*testing.T, net.Listener, *memnet.Network)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			t.Cleanup(func() { time.Sleep(time.Hour) })
			n := &memnet.Network{Window: 64 << 10}
			test(t, n.Listen("127.0.0.99:636"), n)
		})
	})
}

// recheck asks the directory at once, and returns the role or why the grant has ended.
func recheck(t *testing.T, g *Grant) string {
	g.check(t.Context())
	role, _, err := g.Rights()
	if err != nil {
		return err.Error()
	}
	return role
}

func TestRightsOfSeveralGroups(t *testing.T) {
	defined := []bundle.LoginGroup{
		{Name: "shop", Role: v1.RoleOperate, Tags: []string{"shop"}}, {Name: "viewers", Role: v1.RoleView},
		{Name: "ops", Role: v1.RoleOperate}, {Name: "lab", Role: v1.RoleOperate, Tags: []string{"lab", "shop"}}, {Name: "admins", Role: v1.RoleAdminister},
	}
	for groups, want := range map[string]string{
		"": "", "others": "", "viewers": "view", "shop viewers": "operate shop", "lab shop": "operate lab shop",
		"shop ops": "operate", "ops lab": "operate", "shop admins": "administer",
	} {
		role, tags := rights(defined, strings.Fields(groups))
		require.Equal(t, want, strings.Join(append([]string{role}, tags...), " "), groups)
	}
}
