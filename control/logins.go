package control

import (
	"context"
	"errors"
	"fmt"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/login"
	"ringo/control/outbound"
	"ringo/internal/limits"
	"ringo/node/health"
	"ringo/node/log"
)

// loginList is the key of the directories in ringo.yaml.
const loginList = "logins"

// Logins connects the logins by LDAP and OIDC with the node, and edits their definitions.
type Logins struct {
	*login.Manager
	env         *env
	secrets     *Secrets
	definitions *Definitions
}

func newLogins(e *env, x *Control, dial outbound.Dialer) *Logins {
	l := &Logins{env: e, secrets: x.Secrets, definitions: x.Definitions}
	l.Manager = login.New(login.Config{
		Logins: l.defined, Secret: x.Secrets.Value, Dial: dial,
		Warnf: func(format string, args ...any) { e.local.Log.Logf(log.LevelWarn, format, args...) },
	})
	x.Secrets.needs = append(x.Secrets.needs, l.needing)
	return l
}

func (l *Logins) defined() []bundle.Login {
	if b := l.env.node.Config.Bundle(); b != nil {
		return b.Logins
	}
	return nil
}

// needing names the directories that use a secret.
func (l *Logins) needing(secret string) (all []string) {
	for _, d := range l.defined() {
		if d.Secret == secret {
			all = append(all, "directory "+d.Name)
		}
	}
	return all
}

// List describes the directories.
func (l *Logins) List() (all []v1.DirectoryStatus) {
	for _, d := range l.defined() {
		x := v1.Directory{
			LDAP: d.LDAP, Base: d.Base, User: d.User, OIDC: d.OIDC, Client: d.Client, Hosts: d.Hosts, Scopes: d.Scopes, GroupsClaim: d.GroupsClaim,
			Parameters: d.Parameters, NameFrom: d.NameFrom, Groups: []v1.DirectoryGroup{}, Secret: d.Secret, CA: d.CA, Proxy: d.Proxy,
		}
		for _, g := range d.Groups {
			x.Groups = append(x.Groups, v1.DirectoryGroup(g))
		}
		all = append(all, v1.DirectoryStatus{Name: d.Name, Definition: x, Problem: l.Problem(d.Name)})
	}
	return all
}

// Problems lists the directories whose last request has failed.
func (l *Logins) Problems() (all []health.Problem) {
	for _, d := range l.defined() {
		if why := l.Problem(d.Name); why != "" {
			all = append(all, health.Warningf(health.Directory, "directory "+d.Name,
				"node %s cannot ask the directory %s, whose users cannot log in there: %s", l.env.keys.Name, d.Name, log.Printable(why)).OfCluster())
		}
	}
	return all
}

// Put adds or replaces a directory, on all nodes of a cluster.
func (l *Logins) Put(ctx context.Context, u User, name string, d v1.Directory) (v1.Applied, error) {
	done, err := l.definitions.Put(ctx, u, loginList, name, d)
	if err == nil && d.Secret != "" {
		if _, missing := l.secrets.Value(d.Secret); missing != nil {
			done.Warnings = append(done.Warnings, "nobody can log in by it until its secret is set with ringoctl secret set")
		}
	}
	return done, err
}

// Delete removes a directory, which ends the sessions of its users.
func (l *Logins) Delete(ctx context.Context, u User, name string) (v1.Applied, error) {
	return l.definitions.Delete(ctx, u, loginList, name)
}

// Try is login.Manager.Test with the errors of the API.
func (l *Logins) Try(ctx context.Context, name, user string) (v1.DirectoryUser, error) {
	found, err := l.Test(ctx, name, user)
	switch {
	case errors.Is(err, login.ErrNoLogin):
		err = fault.New(fault.NotFound, "there is no directory "+limits.Quote(name), "ringoctl directory list shows them")
	case err != nil:
		err = fault.New(fault.Conflict, fmt.Sprintf("node %s: %v", l.env.keys.Name, err), "")
	}
	return found, err
}
