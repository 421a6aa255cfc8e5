package login

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/go-ldap/ldap/v3"

	"ringo/internal/lazyregexp"
)

// This file finds the entry for the name that a user has typed.

// findUser returns the one entry that has a name, and the directory's own spelling of the name.
func (c *ldapConn) findUser(user string) (e *ldap.Entry, name string, err error) {
	if !validName(user) {
		return nil, "", ErrNoUser
	}
	var found []*ldap.Entry
	attribute := cmp.Or(c.NameFrom, "uid")
	switch {
	case !c.activeDirectory:
		found, err = c.searchUsers(equals(attribute, user), attribute)
		found = withoutCompat(found)
	case c.NameFrom != "":
		found, err = c.searchUsers(equals(attribute, user), attribute)
	default:
		attribute = accountName
		found, err = c.searchAccounts(user)
	}
	switch {
	case err != nil:
		return nil, "", err
	case len(found) == 0 || found[0].DN == "":
		return nil, "", ErrNoUser
	case len(found) > 1:
		return nil, "", Denied("the directory has several users of this name")
	}
	names := found[0].GetEqualFoldAttributeValues(attribute)
	if len(names) == 0 {
		return nil, "", fmt.Errorf("the node's account cannot read the attribute %s", attribute)
	}
	// Of several values only the matching one is known to be this user's alone.
	if i := slices.IndexFunc(names, func(n string) bool { return strings.EqualFold(n, user) }); i >= 0 {
		names = names[i : i+1]
	} else if len(names) > 1 {
		return nil, "", ErrNoUser
	}
	return found[0], names[0], nil
}

func (c *ldapConn) searchUsers(filter, attribute string) ([]*ldap.Entry, error) {
	if c.activeDirectory {
		filter = "(&(objectCategory=person)(objectClass=user)" + filter + ")"
	}
	return c.search(c.Base, ldap.ScopeWholeSubtree, filter, attribute, "uid", "objectGUID", "entryUUID", "nsUniqueId",
		"userAccountControl", "accountExpires", "nsAccountLock", "pwdAccountLockedTime", "objectSid", "primaryGroupID")
}

// compatTree matches a DN in FreeIPA's compatibility tree, which duplicates the users for older clients.
var compatTree = lazyregexp.New(`(?i)[^\\],cn=users,cn=compat(,dc=[^,]+)+$`)

// withoutCompat drops the entries in FreeIPA's compatibility tree, unless they are the only ones.
func withoutCompat(found []*ldap.Entry) []*ldap.Entry {
	if others := slices.DeleteFunc(slices.Clone(found), func(e *ldap.Entry) bool { return compatTree.MatchString(e.DN) }); len(others) > 0 {
		return others
	}
	return found
}

const accountName = "sAMAccountName"

// searchAccounts finds Active Directory users by the names that Windows accepts. It first tries NAME or a
// userPrincipalName. It also accepts DOMAIN\NAME and NAME@DOMAIN, where DOMAIN is the NetBIOS or DNS name of the
// account's domain.
func (c *ldapConn) searchAccounts(user string) ([]*ldap.Entry, error) {
	byName := func(name string) ([]*ldap.Entry, error) {
		return c.searchUsers("(|"+equals(accountName, name)+equals("userPrincipalName", name)+")", accountName)
	}
	domain, name, downLevel := strings.Cut(user, `\`)
	if !downLevel {
		found, err := byName(user)
		at := strings.LastIndex(user, "@")
		if err != nil || len(found) > 0 || at < 0 {
			return found, err
		}
		name, domain = user[:at], user[at+1:]
	}
	if name == "" || domain == "" {
		return nil, nil
	}
	found, err := byName(name)
	if err != nil {
		return nil, err
	}
	var own []*ldap.Entry
	for _, e := range found {
		if is, err := c.isDomainOf(domain, e.DN); err != nil {
			return nil, err
		} else if is && strings.EqualFold(e.GetEqualFoldAttributeValue(accountName), name) {
			own = append(own, e)
		}
	}
	return own, nil
}

// domainOf returns the DN and the DNS name of an entry's domain.
func domainOf(entry string) (dn, name string) {
	parsed, err := ldap.ParseDN(entry)
	if err != nil {
		return "", ""
	}
	var labels []string
	for _, r := range slices.Backward(parsed.RDNs) {
		if len(r.Attributes) != 1 || !strings.EqualFold(r.Attributes[0].Type, "dc") {
			break
		}
		labels = slices.Insert(labels, 0, r.Attributes[0].Value)
	}
	return (&ldap.DN{RDNs: parsed.RDNs[len(parsed.RDNs)-len(labels):]}).String(), strings.Join(labels, ".")
}

// isDomainOf reports whether name is the DNS or NetBIOS name of an entry's domain.
func (c *ldapConn) isDomainOf(name, entry string) (bool, error) {
	dn, dnsName := domainOf(entry)
	if strings.EqualFold(name, dnsName) {
		return true, nil
	}
	netBIOS, _, _ := strings.Cut(dnsName, ".") // the default, for a server that does not show its partitions
	if c.configuration != "" {
		found, err := c.search("CN=Partitions,"+c.configuration, ldap.ScopeSingleLevel, equals("nCName", dn), "nETBIOSName")
		if err != nil && !ldap.IsErrorWithCode(err, ldap.LDAPResultNoSuchObject) {
			return false, err
		}
		if len(found) == 1 {
			netBIOS = cmp.Or(found[0].GetEqualFoldAttributeValue("nETBIOSName"), netBIOS)
		}
	}
	return strings.EqualFold(name, netBIOS), nil
}
