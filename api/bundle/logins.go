package bundle

import (
	"net/url"
	"slices"
	"strings"
	"unicode"

	"ringo/internal/lazyregexp"
)

// Login is a directory whose users may log in. It has one of LDAP and OIDC.
type Login struct {
	Name string

	LDAP []string // URLs of servers with the same data
	Base string   // the DN below which users and groups are
	User string   // the DN as which the node searches; "": anonymously

	OIDC   string // the issuer's URL
	Client string
	Scopes []string // besides openid; none: the defaults
	Hosts  []string // HOST[:PORT] of the provider's endpoints, besides the issuer's
	// Parameters are added to the authorization request, each as NAME=VALUE.
	Parameters []string
	// GroupsClaim has the user's groups.
	GroupsClaim string

	// NameFrom is the attribute or the claim with the user's name; "": the usual ones.
	NameFrom string
	Groups   []LoginGroup
	Secret   string // a name
	CA       string
	Proxy    string
}

// LoginGroup gives a role to the members of a directory's group.
type LoginGroup struct {
	Name string // for LDAP its DN
	Role string
	Tags []string
}

const (
	// MaxLogins is the most entries of logins.
	MaxLogins = 8

	maxLDAPServers = 4
	maxLoginGroups = 32
	maxGroupTags   = 16
	maxLoginTags   = 48 // of all groups, so that a user's tags fit the header of a forwarded request
	maxLoginHosts  = 4
	maxScopes      = 16
	maxParameters  = 8
	maxDN          = 1024
)

var (
	attributeName = lazyregexp.New(`^[A-Za-z][A-Za-z0-9-]*$`)
	// dnPattern is the shape of RFC 4514: TYPE=VALUE, with commas between them.
	dnPattern = lazyregexp.New(`^ *[A-Za-z0-9.-]+ *=([^,\\]|\\.)+(, *[A-Za-z0-9.-]+ *=([^,\\]|\\.)+)*$`)
)

var loginKeys = []key[Login]{
	// Unique in the bundle. Its users are called `NAME/USER`. Required.
	{"name", func(f field, l *Login) { l.Name = f.word(63) }},
	// Servers with the same data. `ldap://` uses StartTLS.
	{"ldap", func(f field, l *Login) {
		for _, e := range f.words(maxLDAPServers) {
			l.LDAP = append(l.LDAP, e.ldapURL())
		}
	}},
	// Users and groups are searched below it. Required with `ldap`.
	{"base", func(f field, l *Login) { l.Base = f.directoryName("a DN") }},
	// The account with which the nodes search; it needs `secret`. Default: anonymous searches.
	{"user", func(f field, l *Login) { l.User = f.directoryName("a DN or a user principal name") }},
	// The issuer, exactly as the provider writes it.
	{"oidc", func(f field, l *Login) {
		const what = "the issuer's URL, which begins with https:// and has no user, password or query"
		var ok bool
		l.OIDC, ok = f.scalar(what)
		if u, err := url.Parse(l.OIDC); ok && (err != nil || u.Scheme != "https" || u.Hostname() == "" || u.User != nil || strings.ContainsAny(l.OIDC, "?#") || len(l.OIDC) > maxURL) {
			f.problem(ErrValue, "expected %s", what)
		}
	}},
	// The client's ID. Required with `oidc`.
	{"client", func(f field, l *Login) { l.Client = f.loginText("the ID of an OAuth client") }},
	// The scopes besides `openid`. Default: whichever of `profile`, `email`,
	// `offline_access` and `groups` the provider lists; the first two if it
	// lists neither, and the first three if it has no list.
	{"scopes", func(f field, l *Login) {
		for _, e := range f.words(maxScopes) {
			l.Scopes = append(l.Scopes, e.loginText("an OAuth scope"))
		}
	}},
	// Further parameters of the authorization request.
	{"parameters", func(f field, l *Login) { l.Parameters = f.oauthParameters() }},
	// Hosts of the provider's endpoints, besides the issuer's. A node connects to no other.
	{"hosts", func(f field, l *Login) {
		for _, e := range f.words(maxLoginHosts) {
			l.Hosts = append(l.Hosts, e.loginHost())
		}
	}},
	// The claim with a user's groups; dots lead into objects, as in `realm_access.roles`. Default: `groups`.
	{"groups-claim", func(f field, l *Login) { l.GroupsClaim = f.loginText("the name of a claim") }},
	// The attribute or claim with a user's name. Without the claim it is `sub`. Default: LDAP: `uid`; Active
	// Directory: `sAMAccountName`; OIDC: `preferred_username`, else `email`.
	{"name-from", func(f field, l *Login) { l.NameFrom = f.loginText("the name of an attribute or a claim") }},
	// The groups that may log in, with at most 48 different tags in all. Required.
	{"groups", func(f field, l *Login) {
		l.Groups = unique(f, maxLoginGroups, loginGroupKeys, LoginGroup{}, []string{"name", "role"}, func(g *LoginGroup) string { return g.Name }, field.checkLoginGroup)
	}},
	// The secret with the password of `user`, or with the client's secret.
	{"secret", func(f field, l *Login) { l.Secret = f.secretName() }},
	// The CAs of the servers. Default: the public CAs.
	{"ca", func(f field, l *Login) { l.CA = f.certificates() }},
	// A proxy that takes `CONNECT`.
	{"proxy", func(f field, l *Login) { l.Proxy = f.proxy() }},
}

var loginGroupKeys = []key[LoginGroup]{
	// LDAP: the group's whole DN; OIDC: a value of the claim, in the same letter case. Required.
	{"name", func(f field, g *LoginGroup) { g.Name = f.directoryName("the name of a group") }},
	// The role of its members. Required.
	{"role", func(f field, g *LoginGroup) { g.Role = choice(f, "monitor", "view", "operate", "own", "administer") }},
	// Limits the role `view`, `operate` or `own` to the VMs with one of these
	// tags. `own` needs tags. Default: all VMs.
	{"tags", func(f field, g *LoginGroup) { g.Tags = f.names(maxGroupTags) }},
}

func (f field) logins(b *Bundle) []Login {
	return unique(f, MaxLogins, loginKeys, Login{}, []string{"name"}, func(l *Login) string { return l.Name }, func(e field, l *Login, lines map[string]int) {
		e.checkLogin(l, lines)
		f.d.later = append(f.d.later, func() {
			if b.isBackupSecret(l.Secret) {
				e.refuse(lines, "it names a secret of the backups, which no directory may get", "secret")
			}
		})
	})
}

func (f field) checkLogin(l *Login, lines map[string]int) {
	switch {
	case len(l.LDAP) > 0:
		f.refuse(lines, "a login by LDAP does not have it", "oidc", "client", "hosts", "scopes", "parameters", "groups-claim")
		f.checkLDAP(l, lines)
	case lines["oidc"] != 0:
		f.refuse(lines, "a login by OIDC does not have it", "ldap", "base", "user")
		f.require(lines, "OIDC needs it", "client")
	default:
		f.problem(ErrMissing, "it needs one of ldap and oidc")
	}
	f.require(lines, "nobody has access without a group", "groups")
	var tags []string
	for _, g := range l.Groups {
		tags = append(tags, g.Tags...)
	}
	slices.Sort(tags)
	if len(slices.Compact(tags)) > maxLoginTags {
		f.badKey(lines, "groups", "they have more than %d different tags", maxLoginTags)
	}
}

func (f field) checkLDAP(l *Login, lines map[string]int) {
	f.require(lines, "LDAP needs it", "base")
	if lines["user"] != 0 || lines["secret"] != 0 {
		f.require(lines, "the node's own login needs user and secret", "user", "secret")
	}
	if l.Base != "" && !dnPattern.MatchString(l.Base) {
		f.badKey(lines, "base", "found %s, expected a DN such as dc=example,dc=org", quote(l.Base))
	}
	if l.NameFrom != "" && !attributeName.MatchString(l.NameFrom) {
		f.badKey(lines, "name-from", "found %s, expected an attribute such as uid or mail", quote(l.NameFrom))
	}
	for _, g := range l.Groups { // a bare name would also match a group that somebody has made elsewhere in the tree
		if g.Name != "" && !(dnPattern.MatchString(g.Name) && strings.Contains(g.Name, ",")) {
			f.badKey(lines, "groups", "found %s, expected a group's whole DN, in quotes, such as \"cn=ops,ou=groups,dc=example,dc=org\"", quote(g.Name))
		}
	}
}

func (f field) checkLoginGroup(g *LoginGroup, lines map[string]int) {
	if g.Role == "monitor" || g.Role == "administer" {
		f.refuse(lines, "only the roles view, operate and own can be limited to some VMs", "tags")
	} else if g.Role == "own" && len(g.Tags) == 0 {
		f.badKey(lines, "role", "the role own needs tags")
	} else if lines["tags"] != 0 && len(g.Tags) == 0 {
		f.badKey(lines, "tags", "expected at least one tag; without the key the role holds for all VMs")
	}
}

func (f field) directoryName(what string) string {
	s := f.text(what)
	if s == "" || len(s) > maxDN || strings.ContainsFunc(s, unicode.IsControl) {
		f.problem(ErrValue, "expected %s of 1 to %d bytes", what, maxDN)
	}
	return s
}

// ldapURL quotes nothing, since a URL may have a password.
func (f field) ldapURL() string {
	const what = "ldaps://HOST[:PORT], or ldap://HOST[:PORT] for StartTLS"
	s, ok := f.scalar(what)
	if u, err := url.Parse(s); ok && (err != nil || u.Scheme != "ldaps" && u.Scheme != "ldap" || u.Hostname() == "" || strings.TrimSuffix(s, "/") != u.Scheme+"://"+u.Host) {
		f.problem(ErrValue, "expected %s", what)
	}
	return s
}

var (
	parameterPair = lazyregexp.New(`^([A-Za-z0-9_.-]+)=.`)
	// flowParameters cannot be configured: the node sets them itself, or they
	// would override what it sets.
	flowParameters = []string{
		"client_id", "client_secret", "code_challenge", "code_challenge_method", "nonce", "redirect_uri", "request", "request_uri",
		"response_mode", "response_type", "scope", "state",
	}
)

func (f field) oauthParameters() (all []string) {
	const what = "NAME=VALUE, such as prompt=consent"
	for _, e := range f.words(maxParameters) {
		s := e.loginText(what)
		switch m := parameterPair.FindStringSubmatch(s); {
		case s == "":
		case m == nil || strings.Contains(s, "&"):
			e.problem(ErrValue, "found %s, expected one %s", quote(s), what)
		case slices.Contains(flowParameters, strings.ToLower(m[1])):
			e.problem(ErrValue, "the node decides %s itself", m[1])
		case slices.ContainsFunc(all, func(other string) bool { return strings.HasPrefix(other, m[1]+"=") }):
			e.problem(ErrDuplicate, "%s; give its values in one, with spaces between them", m[1])
		}
		all = append(all, s)
	}
	return all
}

func (f field) loginHost() string {
	const what = "HOST or HOST:PORT"
	s, ok := f.scalar(what)
	if u, err := url.Parse("https://" + s); ok && (err != nil || u.Hostname() == "" || u.Host != s || len(s) > maxURL) {
		f.problem(ErrValue, "expected %s", what)
	}
	return s
}

// isBackupSecret reports whether a secret gives access to backups. Such a
// secret must not be sent to any other server.
func (b *Bundle) isBackupSecret(name string) bool {
	return name == DefaultRecoveryKey || slices.ContainsFunc(b.BackupTargets, func(t BackupTarget) bool { return t.Key == name || t.Secret == name })
}
