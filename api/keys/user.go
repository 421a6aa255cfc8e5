package keys

import (
	"cmp"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/v1"
)

// User is an account of the installation.
type User struct {
	Name string `json:"name"`
	Role string `json:"role"`
	// Password is the hash of the user's password. If it is empty, the user
	// cannot log in by password.
	Password string `json:"password,omitempty"`
	// ID is random, and distinguishes the user from removed users of the same
	// name. A user that a version without IDs has added has no ID, and owns
	// every certificate with that name.
	ID string `json:"id,omitempty"`

	// Tags limit the role to the VMs that have one of them; none: no limit.
	Tags []string `json:"tags,omitempty"`
	// TOTP is the secret of the one-time codes that a login by password needs; empty: none.
	TOTP  string   `json:"totp,omitempty"`
	Quota v1.Quota `json:"quota,omitzero"`
	Login
	// Removed is final. The entry stays, so that no older copy brings the user back.
	Removed bool   `json:"removed,omitempty"`
	Changed Stamps `json:"changed,omitzero"`
}

// Login holds the restrictions on a user's logins. Releases before 0.4 ignore
// it.
type Login struct {
	Disabled    bool  `json:"disabled,omitempty"`
	Expires     int64 `json:"expires,omitempty"` // in seconds since 1970; 0: never
	RequireTOTP bool  `json:"require-totp,omitempty"`
}

// ErrDisabled is the error for a user whose credentials are right, but who may
// not log in.
var ErrDisabled = errors.New("the user is disabled, or has expired")

// CheckEnabled fails for a user who is disabled, or has expired.
func (u *User) CheckEnabled(now time.Time) error {
	if u.Disabled || u.Expires != 0 && now.Unix() >= u.Expires {
		return ErrDisabled
	}
	return nil
}

// IsNew reports whether a user has a role or a restriction that releases before
// 0.4 do not know.
func (u User) IsNew() bool { return u.Role == v1.RoleOwn || u.Login != Login{} }

// HasNoRole reports whether the user has rights only through groups.
func (u User) HasNoRole() bool { return u.Role == v1.RoleNone }

// Stamps order the changes of a user, separately for each part. So a new
// password does not undo a concurrent change of the role on another node.
// Versions without stamps write 0.
type Stamps struct {
	Added    Stamp `json:"added,omitempty"`
	Password Stamp `json:"password,omitempty"`
	Rights   Stamp `json:"rights,omitempty"` // Role, Tags and Quota
	Login    Stamp `json:"login,omitempty"`
	TOTP     Stamp `json:"totp,omitempty"`
}

// Stamp is the time of a change in microseconds since 1970.
type Stamp int64

// next returns the stamp for a change that follows s. It is later than s even
// if the clock is behind.
func (s Stamp) next() Stamp { return max(s+1, Stamp(time.Now().UnixMicro())) }

// NewUser makes a user with a new ID. password is a hash.
func NewUser(name, role string, tags []string, password string) (User, error) {
	return UserOf(v1.NewUser{Name: name, Role: role, Tags: v1.NamesOf(tags...)}, password)
}

// UserOf creates a user from a request. It takes the password from its
// argument, and ignores the one in the request.
func UserOf(n v1.NewUser, password string) (User, error) {
	now := Stamp(0).next()
	u := User{Name: n.Name, Role: n.Role, Quota: n.Quota, Password: password, ID: rand.Text(), Changed: Stamps{Added: now, Password: now, Rights: now}}
	u.Tags = append(u.Tags, n.Tags.List()...) // nil for none, as after a way through JSON
	return u, u.Check()
}

// SetPassword replaces the password's hash, which ends the user's tokens and sessions.
func (u *User) SetPassword(hash string) {
	u.Password, u.Changed.Password = hash, u.Changed.Password.next()
}

// SetRights replaces the role, and the tags that limit it.
func (u *User) SetRights(role string, tags []string) {
	u.Role, u.Tags, u.Changed.Rights = role, tags, u.Changed.Rights.next()
}

// SetTOTP replaces the secret of the one-time codes.
func (u *User) SetTOTP(secret string) { u.TOTP, u.Changed.TOTP = secret, u.Changed.TOTP.next() }

// Apply applies an administrator's change. It returns the new password, if the
// change asks for one.
func (u *User) Apply(c v1.UserChange) (password string) {
	role, tags := cmp.Or(c.Role, u.Role), u.Tags
	if c.Tags != "" {
		tags = c.Tags.List()
	} else if c.AllVMs || role == v1.RoleNone {
		tags = nil
	}
	quota := *cmp.Or(c.Quota, &u.Quota)
	if role != v1.RoleOwn && role != v1.RoleNone && c.Quota == nil {
		quota = v1.Quota{}
	}
	if role != u.Role || !slices.Equal(tags, u.Tags) || quota != u.Quota {
		u.Quota = quota
		u.SetRights(role, tags)
	}
	login := Login{*cmp.Or(c.Disabled, &u.Disabled), u.Expires, *cmp.Or(c.RequireTOTP, &u.RequireTOTP)}
	if c.Expires != nil {
		login.Expires = max(c.Expires.Unix(), 0)
	}
	if login != u.Login {
		u.Login, u.Changed.Login = login, u.Changed.Login.next()
	}
	if c.ResetTOTP {
		u.SetTOTP("")
	}
	if c.NewPassword {
		var hash string
		password, hash = NewPassword()
		u.SetPassword(hash)
	}
	return password
}

// Describe returns the user without secrets.
func (u *User) Describe() v1.User {
	x := v1.User{Name: u.Name, Role: u.Role, Tags: v1.NamesOf(u.Tags...), TOTP: u.TOTP != "", Quota: u.Quota, Disabled: u.Disabled, RequireTOTP: u.RequireTOTP}
	if u.Expires != 0 {
		x.Expires = time.Unix(u.Expires, 0).UTC()
	}
	return x
}

// merge takes the newer parts of another copy of the user.
func (u User) merge(o User) User {
	if u.Removed || o.Removed {
		return User{Name: u.Name, ID: u.ID, Removed: true}
	}
	u.Changed.Added = max(u.Changed.Added, o.Changed.Added)
	if newer(o.Changed.Password, u.Changed.Password, o.Password, u.Password) {
		u.Password, u.Changed.Password = o.Password, o.Changed.Password
	}
	if newer(o.Changed.Rights, u.Changed.Rights, fmt.Sprint(o.Role, o.Tags, o.Quota), fmt.Sprint(u.Role, u.Tags, u.Quota)) {
		u.Role = o.Role
		u.Tags = o.Tags
		u.Quota = o.Quota
		u.Changed.Rights = o.Changed.Rights
	}
	if newer(o.Changed.Login, u.Changed.Login, fmt.Sprint(o.Login), fmt.Sprint(u.Login)) {
		u.Login, u.Changed.Login = o.Login, o.Changed.Login
	}
	if newer(o.Changed.TOTP, u.Changed.TOTP, o.TOTP, u.TOTP) {
		u.TOTP, u.Changed.TOTP = o.TOTP, o.Changed.TOTP
	}
	return u
}

// newer reports whether a value replaces another. Changes at the same instant are ordered by their
// values, so that all nodes choose alike. A value without a stamp replaces none.
func newer(s, than Stamp, value, other string) bool {
	return s > than || s == than && s != 0 && value > other
}

// Owns reports whether a certificate that the installation has signed is the user's.
func (u *User) Owns(c *x509.Certificate) bool {
	return c.Subject.CommonName == u.Name && (u.ID == "" || slices.Contains(c.Subject.OrganizationalUnit, u.ID))
}

// Roles returns all roles, from the least to the most privileged.
func Roles() []string {
	return []string{v1.RoleMonitor, v1.RoleView, v1.RoleOperate, v1.RoleOwn, v1.RoleAdminister}
}

// Allows reports whether role may do what requires the role needed.
func Allows(role, needed string) bool {
	if needed == v1.RoleExport {
		return role == v1.RoleExport || role == v1.RoleAdminister
	}
	have := slices.Index(Roles(), role)
	return have >= 0 && have >= slices.Index(Roles(), needed)
}

const (
	maxName = 63 // of users, nodes, tokens and tags
	maxTags = 16
)

// CheckName returns an error unless name is valid for a user or a node. The
// rules are strict because names appear in certificates, file names and logs.
func CheckName(name string) error {
	ok := name != "" && len(name) <= maxName && name[0] != '.' && name[0] != '-' && name[len(name)-1] != '.'
	for i := range len(name) {
		c := name[i]
		letter := 'a' <= c|0x20 && c|0x20 <= 'z' || '0' <= c && c <= '9' || c == '-' || c == '_' || c == '.'
		ok = ok && letter && (c != '.' || i == 0 || name[i-1] != '.')
	}
	if !ok {
		return fmt.Errorf("found the name %q; a name has at most %d letters, digits, dashes, underscores and single dots between them", name, maxName)
	}
	return nil
}

// CheckUserName returns an error unless name is a valid name (see CheckName) or
// a mail address.
func CheckUserName(name string) error {
	plain := name
	if local, domain, ok := strings.Cut(name, "@"); ok && CheckName(domain) == nil && !strings.HasPrefix(local, "+") {
		plain = strings.ReplaceAll(local, "+", "_")
	}
	if len(name) > maxName || CheckName(plain) != nil {
		return fmt.Errorf("found the name %q; a user's name has at most %d letters, digits, dashes, underscores and single dots between them, or is a mail address of these", name, maxName)
	}
	return nil
}

// hasAddress reports whether the user's name is a mail address. Earlier
// versions refuse a file that contains such a user.
func (u User) hasAddress() bool { return strings.Contains(u.Name, "@") }

// Check returns an error if the user is not valid.
func (u *User) Check() error {
	if err := CheckUserName(u.Name); err != nil || u.Removed {
		return err
	}
	if !slices.Contains(Roles(), u.Role) && !u.HasNoRole() {
		return fmt.Errorf("user %s: found the role %q; there are %q, and none for a user who gets a role from a group", u.Name, u.Role, Roles())
	}
	if err := u.checkTags(); err != nil {
		return fmt.Errorf("user %s: tags: %w", u.Name, err)
	}
	if err := u.checkQuota(); err != nil {
		return fmt.Errorf("user %s: quota: %w", u.Name, err)
	}
	if u.Password == "" {
		return nil
	}
	if _, _, _, err := open(u.Password); err != nil {
		return fmt.Errorf("user %s: %w", u.Name, err)
	}
	return nil
}

// checkTags refuses tags on a role for which they could not be enforced. An
// administrator could give a VM the disks of any other VM, and the metrics name
// all VMs.
func (u *User) checkTags() error {
	switch {
	case len(u.Tags) == 0 && u.Role == v1.RoleOwn:
		return errors.New("the role own needs the tag of the VMs that the user owns")
	case len(u.Tags) > 0 && (u.Role == v1.RoleMonitor || u.Role == v1.RoleAdminister || u.HasNoRole()):
		return fmt.Errorf("the role %s cannot be limited to some VMs; %s, %s and %s can", u.Role, v1.RoleView, v1.RoleOperate, v1.RoleOwn)
	}
	return CheckTags(u.Tags)
}

func (u *User) checkQuota() error {
	switch q := u.Quota; {
	case q == v1.Quota{}:
		return nil
	case u.Role != v1.RoleOwn && !u.HasNoRole():
		return errors.New("only the role own has one, or the role none of an owner by a group")
	case q.VCPUs <= 0 || q.Memory == 0 || q.Space == 0:
		return errors.New("it needs all of vcpus, memory and space")
	}
	return CheckTags(u.Quota.Networks.List())
}

// CheckTags returns an error unless tags can limit a role.
func CheckTags(tags []string) error {
	if len(tags) > maxTags {
		return fmt.Errorf("found %d, at most %d are possible", len(tags), maxTags)
	}
	for _, tag := range tags {
		if err := CheckName(tag); err != nil {
			return err
		}
	}
	return nil
}
