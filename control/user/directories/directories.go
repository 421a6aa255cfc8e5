package directories

import (
	"context"
	"errors"
	"fmt"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/configuration"
	"ringo/control/outbound"
	"ringo/control/secrets"
	"ringo/control/user/login"
	"ringo/control/user/users"
	"ringo/internal/limits"
	"ringo/node/health"
	"ringo/node/log"
)

// loginList is the key of the directories in ringo.yaml.
const loginList = "logins"

// Directories connects the logins by LDAP and OIDC with the node, and edits their definitions.
type Directories struct {
	*login.Manager // set by New
	Cluster        *peers.Cluster
	Log            *log.Source
	Definitions    *configuration.Definitions
	Secrets        *secrets.Manager
}

// New completes l with a login manager, and returns it.
func New(l Directories, dial outbound.Dialer) *Directories {
	l.Manager = login.New(login.Config{
		Logins: l.defined, Secret: l.Secrets.Value, Dial: dial,
		Warnf: func(format string, args ...any) { l.Log.Logf(log.LevelWarn, format, args...) },
	})
	return &l
}

func (l *Directories) defined() []bundle.Login { return l.Definitions.Current().Logins }

// List describes the directories.
func (l *Directories) List() (all []v1.DirectoryStatus) {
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
func (l *Directories) Problems() (all []health.Problem) {
	for _, d := range l.defined() {
		if why := l.Problem(d.Name); why != "" {
			all = append(all, health.Warningf(health.Directory, "directory "+d.Name,
				"node %s cannot ask the directory %s, whose users cannot log in there: %s", l.Cluster.Self, d.Name, log.Printable(why)).OfCluster())
		}
	}
	return all
}

// Put adds or replaces a directory, on all nodes of a cluster.
func (l *Directories) Put(ctx context.Context, u users.User, name string, d v1.Directory) (v1.Applied, error) {
	done, err := l.Definitions.Put(ctx, u, loginList, name, d)
	if err == nil && d.Secret != "" {
		if _, missing := l.Secrets.Value(d.Secret); missing != nil {
			done.Warn(advice.Compose("nobody can log in through the directory until its secret is set", remedy.SetSecret))
		}
	}
	return done, err
}

// Delete removes a directory, which ends the sessions of its users.
func (l *Directories) Delete(ctx context.Context, u users.User, name string) (v1.Applied, error) {
	return l.Definitions.Delete(ctx, u, loginList, name)
}

// Try calls login.Manager.Test, and converts its errors for the API.
func (l *Directories) Try(ctx context.Context, name, user string) (v1.DirectoryUser, error) {
	found, err := l.Test(ctx, name, user)
	switch {
	case errors.Is(err, login.ErrNoLogin):
		err = errcode.NotFound.Suggest("there is no directory "+limits.Quote(name), remedy.ListDirectories)
	case err != nil:
		err = errcode.Conflict.New(fmt.Sprintf("node %s: %v", l.Cluster.Self, err), "")
	}
	return found, err
}
