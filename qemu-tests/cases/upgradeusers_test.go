package cases

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
)

// releasedUsers are the users and tokens that a release's ringoctl has made. No check runs a user command,
// since that would restore from the key folder what a node has lost.
type releasedUsers struct {
	ctx     context.Context
	from    release
	exports string // has each user's folder for ringoctl
	users   []releasedUser
	token   string // the administrator's, with the role view
	// What no node may accept any more.
	revokedToken string
	removed      releasedUser
	audit        []v1.AuditEntry // of the release
}

type releasedUser struct {
	name, password, role string
	tags                 v1.Names
}

// lastWord is the password in the output of a user command.
func lastWord(out string) string { return out[strings.LastIndexAny(out, " \n")+1:] }

// makeKeys makes the key folder, with a second user for the bundles.
func (r *releasedUsers) makeKeys(folder string) error {
	var out string
	for _, args := range [][]string{{"init"}, {"user", "add", "otto", "--role", v1.RoleOperate}, {"user", "export", "otto", r.folder("otto")}} {
		said, err := r.from.ringoctl().run(r.ctx, folder, args...)
		if err != nil {
			return err
		}
		out += said
	}
	r.users = []releasedUser{{name: "otto", password: lastWord(out), role: v1.RoleOperate}}
	return nil
}

func (r *releasedUsers) folder(user string) string { return filepath.Join(r.exports, user) }

// change makes the changes that the release's nodes can take, through one of them.
func (r *releasedUsers) change(n *qt.Managed) (err error) {
	run := func(args ...string) (out string) {
		if err == nil {
			out, err = r.from.ringoctl().at(r.ctx, n, args...)
		}
		return out
	}
	r.token = run("token", "--role", v1.RoleView)
	if !r.from.users {
		return err
	}
	r.users[0].password, r.users[0].role = lastWord(run("user", "password", "otto")), v1.RoleView
	run("user", "set", "otto", "--role", v1.RoleView)
	password := lastWord(run("user", "add", "vera", "--role", v1.RoleOperate, "--tag", "shop"))
	r.users = append(r.users, releasedUser{"vera", password, v1.RoleOperate, v1.NamesOf("shop")})
	run("user", "export", "vera", r.folder("vera"))
	r.removed = releasedUser{name: "gone", password: lastWord(run("user", "add", "gone"))}
	run("user", "remove", "gone")
	r.revokedToken = run("token", "create", "lost")
	run("token", "revoke", "lost")
	if err != nil {
		return err
	}
	if r.audit, err = r.auditLog(n); err == nil && !slices.ContainsFunc(r.audit, func(e v1.AuditEntry) bool { return e.Action == "revoke-token" }) {
		err = fmt.Errorf("the audit log lacks the revocation: %+v", r.audit)
	}
	return err
}

// auditLog returns the entries of all nodes.
func (r *releasedUsers) auditLog(n *qt.Managed) ([]v1.AuditEntry, error) {
	log, err := n.Access().Audit(r.ctx, v1.AuditQuery{Limit: 10000})
	return log.Entries, err
}

// verify checks the certificates and tokens on a node of either version.
func (r *releasedUsers) verify(n *qt.Managed) error {
	err := r.expect(withToken(n, r.token), releasedUser{name: "admin", role: v1.RoleView})
	for _, user := range r.users {
		c, missing := client.Keys(r.folder(user.name))
		if missing != nil {
			return missing
		}
		c.Address, c.Node = n.Config.Address, n.Name
		err = errors.Join(err, r.expect(c, user))
	}
	if r.from.users {
		err = errors.Join(err, unauthorized("a revoked token", r.expect(withToken(n, r.revokedToken), releasedUser{})))
	}
	return err
}

// verifyUpdated also checks the passwords and the audit log.
func (r *releasedUsers) verifyUpdated(nodes []*qt.Managed) error {
	for _, n := range nodes {
		err := r.verify(n)
		for _, user := range r.users {
			err = errors.Join(err, r.logIn(n, user))
		}
		if r.from.users {
			err = errors.Join(err, unauthorized("a removed user", r.logIn(n, r.removed)))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", n.Name, err)
		}
	}
	now, err := r.auditLog(nodes[0])
	for _, e := range r.audit {
		if err == nil && !slices.Contains(now, e) {
			err = fmt.Errorf("the audit log has lost %+v", e)
		}
	}
	return err
}

func (r *releasedUsers) logIn(n *qt.Managed, user releasedUser) error {
	c := client.New(withToken(n, ""))
	defer c.Close()
	session, err := c.Logins().Login(r.ctx, v1.Login{User: user.name, Password: user.password})
	if err != nil {
		return fmt.Errorf("login of %s: %w", user.name, err)
	}
	return r.expect(withToken(n, session), user)
}

// expect checks whom a node takes a client for.
func (r *releasedUsers) expect(config client.Config, want releasedUser) error {
	c := client.New(config)
	defer c.Close()
	s, err := c.Logins().Session(r.ctx)
	if err == nil && (s.User != want.name || s.Role != want.role || s.Tags != want.tags) {
		err = fmt.Errorf("found %+v, expected %s with the role %s and the tags %q", s, want.name, want.role, want.tags)
	}
	return err
}

// withToken is the configuration of a client that has no certificate.
func withToken(n *qt.Managed, token string) client.Config {
	return client.Config{Address: n.Config.Address, Node: n.Name, Authority: n.Config.Authority, Token: token}
}

// unauthorized fails unless err is the status 401.
func unauthorized(what string, err error) error {
	if refusal, ok := errors.AsType[*v1.Error](err); ok && refusal.Status == http.StatusUnauthorized {
		return nil
	}
	return fmt.Errorf("%s is not refused: %v", what, err)
}
