package login

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-ldap/ldap/v3"

	"ringo/internal/panics"
)

const (
	// inChain is Active Directory's matching rule that follows nested groups.
	inChain = "1.2.840.113556.1.4.1941"
	// maxNesting is how many levels of groups are followed in other directories.
	maxNesting = 8

	// accountDisabled is a bit of userAccountControl.
	accountDisabled = 2
	// lockedForever is the pwdAccountLockedTime of an account that an administrator has locked. Other times come
	// from wrong passwords, by which a stranger must not end a user's sessions.
	lockedForever = "000001010000Z"
	// fileTimeEpoch is the seconds from 1601, since when accountExpires counts 100 ns, to 1970.
	fileTimeEpoch = 11644473600
)

// Password logs a user of an LDAP directory in. With ErrNoGroup it also returns the grant, which has ended.
func (m *Manager) Password(ctx context.Context, login, user, password string) (*Grant, error) {
	d, err := m.find(login)
	switch {
	case err != nil || len(d.LDAP) == 0:
		return nil, ErrNoLogin
	case password == "": // servers take that for an anonymous bind, and report success
		return nil, ErrPassword
	}
	var a account
	began := time.Now()
	err = d.ask(ctx, d.logins, queueTime, func(ctx context.Context) error {
		return d.withLDAP(ctx, func(c *ldapConn) (err error) {
			a, err = c.lookUp(user, &password)
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	return d.grant(a, began, func(ctx context.Context, d directory) (a account, err error) {
		err = d.withLDAP(ctx, func(c *ldapConn) (err error) {
			a, err = c.lookUp(user, nil)
			return err
		})
		return a, err
	})
}

// lookUp finds a user and the user's groups, and then checks the password if there is one.
func (c *ldapConn) lookUp(user string, password *string) (account, error) {
	e, name, err := c.findUser(user)
	if err != nil {
		return account{}, err
	}
	if err := c.checkEnabled(e); err != nil {
		return account{}, err
	}
	a := account{name: name, id: cmp.Or(
		string(e.GetEqualFoldRawAttributeValue("objectGUID")), e.GetEqualFoldAttributeValue("entryUUID"), e.GetEqualFoldAttributeValue("nsUniqueId"), e.DN,
	)}
	if c.activeDirectory {
		a.groups, err = c.groupsInChain(e)
	} else {
		a.groups, err = c.groupsByMembers(e)
	}
	if err == nil && password != nil {
		err = c.checkPassword(e.DN, *password)
	}
	return a, err
}

// checkPassword verifies a password by binding as the user. It reports a specific reason only for refusals that
// require the correct password, so a stranger learns nothing about an account.
func (c *ldapConn) checkPassword(dn, password string) error {
	const passwordExpired = 0 // the error code in the password policy control
	answer, err := c.conn.SimpleBind(ldap.NewSimpleBindRequest(dn, password, []ldap.Control{ldap.NewControlBeheraPasswordPolicy()}))
	// Directories differ in how they refuse a locked account or an expired password.
	if !ldap.IsErrorAnyOf(err, ldap.LDAPResultInvalidCredentials, ldap.LDAPResultInappropriateAuthentication, ldap.LDAPResultUnwillingToPerform, ldap.LDAPResultConstraintViolation) {
		return err
	}
	if answer != nil {
		if p, ok := ldap.FindControl(answer.Controls, ldap.ControlTypeBeheraPasswordPolicy).(*ldap.ControlBeheraPasswordPolicy); ok && p.Error == passwordExpired {
			return ErrPasswordExpired
		}
	}
	// Active Directory names a Windows error code, in hexadecimal.
	_, code, _ := strings.Cut(err.Error(), ", data ")
	switch code, _, _ = strings.Cut(code, ","); code {
	case "532", "773":
		return ErrPasswordExpired
	case "530", "531":
		return ErrRestricted
	}
	return ErrPassword
}

func equals(attribute, value string) string {
	return "(" + attribute + "=" + ldap.EscapeFilter(value) + ")"
}

// checkEnabled reads the marks of Active Directory, 389 Directory Server and OpenLDAP's password policy. A
// bind would fail too, but the later checks have no password.
func (c *ldapConn) checkEnabled(e *ldap.Entry) error {
	value := e.GetEqualFoldAttributeValue
	control, err := strconv.ParseInt(value("userAccountControl"), 10, 64)
	if err != nil && c.activeDirectory {
		return errors.New("the node's account cannot read the attribute userAccountControl")
	}
	expires, _ := strconv.ParseInt(value("accountExpires"), 10, 64) // 0: never
	if control&accountDisabled != 0 || expires > 0 && expires/1e7-fileTimeEpoch <= time.Now().Unix() ||
		strings.EqualFold(value("nsAccountLock"), "true") || value("pwdAccountLockedTime") == lockedForever {
		return ErrDisabled
	}
	return nil
}

// groupsInChain has a domain controller test each group of the definition. The requests overlap, since a
// round trip for each would not fit the time limit with a distant server.
func (c *ldapConn) groupsInChain(user *ldap.Entry) (groups []string, err error) {
	primary, err := c.primaryGroup(user)
	if err != nil {
		return nil, err
	}
	found, failures := make([][]*ldap.Entry, len(c.Groups)), make([]error, len(c.Groups))
	var searches panics.Group
	for i, g := range c.Groups {
		searches.Go(func() {
			defer func() {
				if recover() != nil { // as in withServer
					failures[i] = errMalformed
				}
			}()
			for _, member := range []string{user.DN, primary} {
				if member != "" && len(found[i]) == 0 && failures[i] == nil {
					found[i], failures[i] = c.search(member, ldap.ScopeBaseObject, equals("memberOf:"+inChain+":", g.Name), noAttributes)
				}
			}
		})
	}
	searches.Wait()
	asPrimary := c.groupsAt(primary)
	for i, g := range c.Groups {
		if len(found[i]) > 0 || slices.Contains(asPrimary, g.Name) {
			groups = append(groups, g.Name)
		}
	}
	return groups, cmp.Or(failures...)
}

// primaryGroup returns the DN of a user's primary group, such as Domain Users, which memberOf omits. It returns ""
// if the node cannot see the group. The group's SID is the user's SID with primaryGroupID as its last component.
func (c *ldapConn) primaryGroup(user *ldap.Entry) (string, error) {
	sid := user.GetEqualFoldRawAttributeValue("objectSid")
	rid, err := strconv.ParseUint(user.GetEqualFoldAttributeValue("primaryGroupID"), 10, 32)
	if err != nil || len(sid) < 12 {
		return "", nil
	}
	sid = binary.LittleEndian.AppendUint32(slices.Clone(sid[:len(sid)-4]), uint32(rid))
	domain, _ := domainOf(user.DN)
	found, err := c.search(domain, ldap.ScopeWholeSubtree, equals("objectSid", string(sid)), noAttributes)
	if len(found) == 1 {
		return found[0].DN, nil
	}
	if ldap.IsErrorWithCode(err, ldap.LDAPResultNoSuchObject) {
		err = nil
	}
	return "", err
}

// groupsByMembers finds a user's groups, including nested ones. It searches for the groups that list the user,
// then for the groups that list these groups, and so on.
func (c *ldapConn) groupsByMembers(user *ldap.Entry) (groups []string, err error) {
	listing := func(dn string) string { return equals("member", dn) + equals("uniqueMember", dn) }
	filter, seen := listing(user.DN), map[string]bool{}
	if uids := user.GetEqualFoldAttributeValues("uid"); len(uids) == 1 {
		// With name-from, the login has not shown that this uid is the user's alone.
		owners, err := c.search(c.Base, ldap.ScopeWholeSubtree, equals("uid", uids[0]), noAttributes)
		if err != nil {
			return nil, err
		}
		if len(withoutCompat(owners)) == 1 {
			filter += equals("memberUid", uids[0])
		}
	}
	for level := 0; level < maxNesting && filter != ""; level++ {
		found, err := c.search(c.Base, ldap.ScopeWholeSubtree, "(|"+filter+")", noAttributes)
		if err != nil {
			return nil, err
		}
		var next strings.Builder
		for _, e := range found {
			if !seen[e.DN] {
				seen[e.DN] = true
				next.WriteString(listing(e.DN))
				groups = append(groups, c.groupsAt(e.DN)...)
			}
		}
		filter = next.String()
	}
	return groups, nil
}

// groupsAt returns the names that the definition has for a DN.
func (c *ldapConn) groupsAt(dn string) (names []string) {
	found, err := ldap.ParseDN(dn)
	if err != nil {
		return nil
	}
	for _, g := range c.Groups {
		if defined, err := ldap.ParseDN(g.Name); err == nil && defined.EqualFold(found) {
			names = append(names, g.Name)
		}
	}
	return names
}

func (c *ldapConn) checkBase() error {
	_, err := c.search(c.Base, ldap.ScopeBaseObject, "(objectClass=*)", noAttributes)
	return err
}

// checkGroups fails if the node cannot see the base, or a group of the definition.
func (c *ldapConn) checkGroups() error {
	if err := c.checkBase(); err != nil {
		return err
	}
	for _, g := range c.Groups {
		found, err := c.search(g.Name, ldap.ScopeBaseObject, "(objectClass=*)", noAttributes)
		if ldap.IsErrorWithCode(err, ldap.LDAPResultNoSuchObject) || err == nil && len(found) == 0 {
			return Denied(fmt.Sprintf("the directory shows no group %q", g.Name))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
