package users

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/internal/oplock"
	"ringo/internal/release"
)

// Manager has the operations on users, tokens and certificates. Any goroutine may use it.
type Manager struct {
	*Registry
	*Replicator
	Level func() release.Level
	mu    oplock.Mutex // one change at a time, with its checks
}

var errFull = errcode.NoSpace.New("the node has no room for more users, groups, tokens and certificates", "revoke tokens that are not needed, or give node.state a larger device")

// edit applies the change that a function makes of the present directory.
func (m *Manager) edit(ctx context.Context, f func(*keys.Node) (keys.Directory, error)) (v1.AccessChange, error) {
	news, err := m.apply(ctx, f)
	if !news {
		return v1.AccessChange{}, err
	}
	return v1.AccessChange{Warnings: m.publish(ctx)}, nil
}

// apply merges the change that f makes, and reports whether it was new.
func (m *Manager) apply(ctx context.Context, f func(*keys.Node) (keys.Directory, error)) (news bool, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := CheckGuards(ctx); err != nil {
		return false, err
	}
	k := m.Keys()
	change, err := f(k)
	if err == nil {
		err = checkGranter(ctx, k.Directory, change)
	}
	return err == nil && m.merge(change), err
}

// Import merges the changes of the key folder. It tells the audit log what was new.
func (m *Manager) Import(ctx context.Context, d keys.Directory) (x keys.Exchange, news []v1.AuditEntry) {
	done, _ := m.edit(ctx, func(k *keys.Node) (keys.Directory, error) {
		news = differences(k.Directory, k.Merge(d))
		return d, nil
	})
	if err := m.checkLevel(d); err != nil { // only warn: the key folder has already changed
		done.Warnings = append(done.Warnings, err.Error())
	}
	return keys.Exchange{Changes: m.Changes(), Warnings: done.Warnings}, news
}

// checkLevel fails if the change gives a user a setting that nodes of an earlier release would ignore, and the
// level still allows such nodes.
func (m *Manager) checkLevel(change keys.Directory) error {
	if len(change.Groups)+len(change.CustomRoles) > 0 || slices.ContainsFunc(change.Users, keys.User.HasNoRole) {
		return m.Level().Require(release.Level05, "a group, a custom role, or a user with the role none,")
	}
	if !slices.ContainsFunc(change.Users, keys.User.IsNew) {
		return nil
	}
	return m.Level().Require(release.Level04, "an owner, or a user who is disabled, expires or must have TOTP,")
}

// differences has the actions of the API that would have done the same to the users.
func differences(before, after keys.Directory) (all []v1.AuditEntry) {
	note := func(action, user, detail string) {
		all = append(all, v1.AuditEntry{Action: action, Object: user, Detail: detail, Result: v1.AuditDone})
	}
	for _, u := range before.Active() {
		if now := after.User(u.Name); now == nil || now.ID != u.ID {
			note("delete-user", u.Name, "")
		}
	}
	for _, u := range after.Active() {
		rights := "role=" + u.Role
		if len(u.Tags) > 0 {
			rights += " tags=" + strings.Join(u.Tags, ",")
		}
		old := before.User(u.Name)
		if old == nil || old.ID != u.ID {
			note("create-user", u.Name, rights)
			continue
		}
		if old.Role != u.Role || !slices.Equal(old.Tags, u.Tags) {
			note("change-user", u.Name, rights)
		}
		if old.Quota != u.Quota {
			note("change-user", u.Name, fmt.Sprintf("vcpus=%d memory=%d space=%d networks=%s", u.Quota.VCPUs, u.Quota.Memory, u.Quota.Space, strings.Join(u.Quota.Networks.List(), ",")))
		}
		if old.Login != u.Login {
			note("change-user", u.Name, fmt.Sprintf("disabled=%t expires=%d require-totp=%t", u.Disabled, u.Expires, u.RequireTOTP))
		}
		if old.Password != u.Password {
			note("change-user", u.Name, "new-password=true")
		}
		if old.TOTP != u.TOTP {
			note("change-user", u.Name, "totp="+strconv.FormatBool(u.TOTP != ""))
		}
	}
	for _, g := range after.ActiveGroups() { // from a backup
		if old, x := before.Group(g.Name), after.DescribeGroup(g); old == nil || before.DescribeGroup(old) != x {
			note("change-group", g.Name, fmt.Sprintf("role=%s tags=%s members=%s", x.Role, x.Tags, x.Members))
		}
	}
	for _, r := range after.CustomRoles {
		if old := before.CustomRole(r.Name); !r.Removed && (old == nil || !slices.Equal(old.Rights, r.Rights)) {
			note("set-role", r.Name, "rights="+strings.Join(r.Rights, ","))
		}
	}
	return all
}

// List returns the users by name.
func (m *Manager) List() (all []v1.User) {
	k := m.Keys()
	for _, u := range k.Active() {
		x := u.Describe()
		x.Groups = k.GroupNames(&u)
		all = append(all, x)
	}
	return all
}

// Add adds a user, with a generated password unless one is given.
func (m *Manager) Add(ctx context.Context, n v1.NewUser) (v1.AccessChange, error) {
	password, hash, err := keys.FirstPassword(n.Password)
	if err != nil {
		return v1.AccessChange{}, fault.Field("password", "%v", err)
	}
	done, err := m.edit(ctx, func(k *keys.Node) (keys.Directory, error) {
		u, err := keys.UserOf(n, hash)
		change := keys.Directory{Users: []keys.User{u}}
		switch {
		case err != nil:
			return change, errcode.Invalid.New(err.Error(), "")
		case k.User(n.Name) != nil:
			return change, errcode.Conflict.New("there is a user "+n.Name+" already", "choose another name")
		case !m.fits(change):
			return change, errFull
		}
		return change, m.checkLevel(change)
	})
	if err == nil {
		done.Password = password
	}
	return done, err
}

// Change changes a user as an administrator asks.
func (m *Manager) Change(ctx context.Context, name string, c v1.UserChange) (v1.AccessChange, error) {
	password := ""
	done, err := m.Update(ctx, name, func(u *keys.User) { password = u.Apply(c) })
	if err == nil {
		done.Password = password
	}
	return done, err
}

// Update has a function change a user by the methods of keys.User.
func (m *Manager) Update(ctx context.Context, name string, f func(*keys.User)) (v1.AccessChange, error) {
	return m.edit(ctx, func(k *keys.Node) (keys.Directory, error) {
		old := k.User(name)
		if old == nil {
			return keys.Directory{}, noUser(name)
		}
		u := *old
		f(&u)
		if err := u.Check(); err != nil {
			return keys.Directory{}, errcode.Invalid.New(err.Error(), "")
		}
		change := keys.Directory{Users: []keys.User{u}}
		if (u.IsNew() || u.HasNoRole()) && (u.Role != old.Role || u.Login != old.Login) {
			if err := m.checkLevel(change); err != nil {
				return change, err
			}
		}
		return change, keepsAdministrator(k, change)
	})
}

// Remove removes a user, whose sessions, tokens, certificates and open streams end.
func (m *Manager) Remove(ctx context.Context, name string) (v1.AccessChange, error) {
	return m.edit(ctx, func(k *keys.Node) (keys.Directory, error) {
		if k.User(name) == nil {
			return keys.Directory{}, noUser(name)
		}
		change := k.Removal(name)
		return change, keepsAdministrator(k, change)
	})
}

func noUser(name string) error {
	return errcode.NotFound.Suggest("there is no user "+name, remedy.ListUsers)
}

func keepsAdministrator(k *keys.Node, change keys.Directory) error {
	if before := k.Administrators(); len(before) > 0 && len(k.Merge(change).Administrators()) == 0 {
		return errcode.Conflict.New(before[0]+" is the only administrator who is neither disabled nor expires", "give another user the role administer first")
	}
	return nil
}

// Certificates lists the certificates for browsers.
func (m *Manager) Certificates() (all []v1.Certificate) {
	for _, c := range m.Keys().Certificates {
		if pair, err := c.Load(); err == nil {
			all = append(all, v1.Certificate{Name: c.Name, Hosts: keys.HostsOf(&pair), Issuer: pair.Leaf.Issuer.String(), Expires: pair.Leaf.NotAfter})
		}
	}
	return all
}

// SetCertificate adds a certificate, or renews the one whose first host is the same. It gives its name.
func (m *Manager) SetCertificate(ctx context.Context, pem string) (name string, done v1.AccessChange, err error) {
	done, err = m.edit(ctx, func(k *keys.Node) (keys.Directory, error) {
		change, err := k.WithCertificate(pem, time.Now())
		switch {
		case err != nil:
			return change, errcode.Invalid.New(err.Error(), "")
		case !m.fits(change):
			return change, errFull
		}
		name = change.Certificates[0].Name
		return change, nil
	})
	return name, done, err
}

// RemoveCertificate lets browsers get the installation's certificate again.
func (m *Manager) RemoveCertificate(ctx context.Context, name string) (v1.AccessChange, error) {
	return m.edit(ctx, func(k *keys.Node) (keys.Directory, error) {
		if !slices.ContainsFunc(k.Certificates, func(c keys.Certificate) bool { return c.Name == name && c.PEM != "" }) {
			return keys.Directory{}, errcode.NotFound.Suggest("there is no certificate "+name, remedy.ListCertificates)
		}
		return k.WithoutCertificate(name), nil
	})
}
