package cases

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
	lt "ringo/testkit/logintest"
)

// TestLDAPLogin: a node logs a user of OpenLDAP in by StartTLS, and ends the session after the user's removal.
func TestLDAPLogin(t *testing.T) {
	schedule(t)
	ldap := lt.StartSlapd(t, lab.Build)
	ldap.AddUser("eve")
	ldap.Add(lt.GroupDN("ops"), "objectClass", "groupOfNames", "member", lt.UserDN("eve"))
	s := qt.Case{
		Name: "ldap-login", SMP: 2, Memory: "512M", Timeout: 6 * time.Minute, Exit: qt.Killed, Files: map[string]qt.Source{}, Args: nodeDisks(),
		Config: "node: {name: \"{node}\", state: nvme0n1}\nnetworks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]\n",
	}
	s.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
		n := nodes[0]
		only := func(_ v1.Applied, err error) error { return err }
		err := errors.Join(
			n.Ready(ctx),
			only(n.Secrets().Set(ctx, "ldap", lt.ReaderPassword)),
			only(n.Logins().Set(ctx, "corp", v1.Directory{
				LDAP: []string{"ldap://10.0.2.2:" + ldap.StartTLSPort}, Base: lt.Base, User: lt.Reader, Secret: "ldap", CA: ldap.CA,
				Groups: []v1.DirectoryGroup{{Name: lt.GroupDN("ops"), Role: v1.RoleView}},
			})),
		)
		if err != nil {
			return err
		}
		config := n.Config
		if config.Token, err = n.Logins().Login(ctx, v1.Login{User: "corp/eve", Password: lt.Password("eve")}); err != nil {
			return err
		}
		eve := client.New(config)
		defer eve.Close()
		if session, err := eve.Logins().Session(ctx); err != nil || session.User != "corp/eve" || session.Role != v1.RoleView {
			return fmt.Errorf("the session is %+v: %v", session, err)
		}
		ldap.Remove(lt.UserDN("eve"))
		if err := n.AwaitLog(ctx, `user=corp/eve .*action=renew-session .*no such user`); err != nil {
			return err
		}
		if _, err := eve.Logins().Session(ctx); err == nil {
			return errors.New("the removed user still has a session")
		}
		return nil
	}
	report(t, lab.Run(t.Context(), s, uint64(rand.Uint32())))
}
