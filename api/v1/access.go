package v1

import "time"

// Roles, from least to most. Each may do what the ones before it may.
const (
	RoleMonitor    = "monitor"    // read metrics and health
	RoleView       = "view"       // look at everything but users
	RoleOperate    = "operate"    // turn VMs on and off, and type at their consoles
	RoleOwn        = "own"        // for VMs with the user's tags: revert, restore, delete, change CDs, and create within a quota
	RoleAdminister = "administer" // all else
)

// RoleNone is the role of a user who has rights only through groups.
const RoleNone = "none"

// RoleExport is a role that only tokens can have, and only administrators can
// grant. It allows opening and reading exports of VMs, and nothing else.
const RoleExport = "export"

// Login is the body of POST /v1/login.
type Login struct {
	User     string `json:"user" maxLength:"192" doc:"DIRECTORY/USER for a user of an LDAP directory"`
	Password string `json:"password" maxLength:"256"`
	Code     string `json:"code,omitempty" maxLength:"16" doc:"the one-time code, for a user with TOTP"`
}

// CodeHeader is set when a login is refused because it has the right password
// but no one-time code.
const CodeHeader = "Ringo-Code-Needed"

// Session describes the authenticated user, and when the session expires.
type Session struct {
	User      string     `json:"user"`
	Role      string     `json:"role" enum:"none,monitor,view,operate,own,administer,export" doc:"for a member of groups: the highest role whose rights the user has for some VMs"`
	By        string     `json:"by" enum:"session,token,certificate" doc:"how the user has authenticated"`
	Expires   *time.Time `json:"expires,omitempty" doc:"a session ends earlier if it is not used"`
	Tags      Names      `json:"tags,omitempty" doc:"the role is limited to VMs with one of these tags"`
	TOTP      bool       `json:"totp,omitempty" doc:"a login needs a one-time code"`
	NeedsTOTP bool       `json:"needs-totp,omitempty" doc:"the session can only set up one-time codes, which the user must have"`
	Directory string     `json:"directory,omitempty" doc:"the entry of logins that has authenticated the user; none for a local user"`

	Groups Names `json:"groups,omitempty" doc:"the local groups that have the user"`
	Rights Names `json:"rights,omitempty" doc:"for a member of groups: all rights that the user has, some perhaps only for VMs with certain tags"`
}

// NewToken is the body of POST /v1/tokens.
type NewToken struct {
	Role string `json:"role,omitempty" enum:"monitor,view,operate,own,administer,export" doc:"at most the user's role. Default: the user's role"`
	Days int    `json:"days,omitempty" minimum:"1" maximum:"3650" doc:"lifetime in days. Default: 90"`
	Name string `json:"name,omitempty" maxLength:"63" doc:"for lists and the audit log"`
	Tags Names  `json:"tags,omitempty" doc:"limit the role export to VMs with one of these tags"`
}

// Token is a token for programs, sent as "Authorization: Bearer TOKEN". It is shown
// once.
type Token struct {
	Token   string    `json:"token"`
	User    string    `json:"user"`
	Role    string    `json:"role" enum:"monitor,view,operate,own,administer,export"`
	Expires time.Time `json:"expires"`
	ID      string    `json:"id,omitempty"`
	Name    string    `json:"name,omitempty"`
}

// ListedToken is a token that is valid, without its secret.
type ListedToken struct {
	ID      string    `json:"id"`
	Name    string    `json:"name,omitempty"`
	User    string    `json:"user"`
	Role    string    `json:"role" enum:"monitor,view,operate,own,administer,export"`
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires"`
	Tags    Names     `json:"tags,omitempty" doc:"the role export is limited to VMs with one of these tags"`
}

// User is an account.
type User struct {
	Name string `json:"name"`
	Role string `json:"role" enum:"none,monitor,view,operate,own,administer"`
	Tags Names  `json:"tags,omitempty" doc:"the role is limited to VMs with one of these tags"`
	TOTP bool   `json:"totp,omitempty" doc:"a login needs a one-time code"`

	Quota       Quota     `json:"quota,omitzero"`
	Disabled    bool      `json:"disabled,omitempty" doc:"the user's password, certificates and tokens are refused"`
	Expires     time.Time `json:"expires,omitzero" doc:"from then on the user counts as disabled"`
	RequireTOTP bool      `json:"require-totp,omitempty" doc:"after a login by password the user must set up one-time codes first"`

	Groups Names `json:"groups,omitempty" doc:"the local groups that have the user; their roles add to the user's own"`
}

// Resources are the amounts that a quota limits.
type Resources struct {
	VCPUs  int    `json:"vcpus,omitempty" minimum:"0"`
	Memory uint64 `json:"memory,omitempty" doc:"bytes"`
	Space  uint64 `json:"space,omitempty" doc:"the size of the disks, in bytes"`
}

// Quota limits the VMs that a user with the role own creates from templates.
// All VMs that have one of the user's tags count against it.
type Quota struct {
	Resources
	Networks Names `json:"networks,omitempty" doc:"those that new VMs may be in"`
}

// QuotaUsage is the answer of GET /v1/session/quota.
type QuotaUsage struct {
	Quota Quota     `json:"quota"`
	Used  Resources `json:"used"`
}

// NewUser is the body of POST /v1/users.
type NewUser struct {
	Name     string `json:"name" maxLength:"63"`
	Role     string `json:"role" enum:"none,monitor,view,operate,own,administer"`
	Tags     Names  `json:"tags,omitempty" doc:"limit the role view, operate or own to VMs with one of these tags"`
	Password string `json:"password,omitempty" doc:"the first password, of 12 to 256 characters. Default: a generated one"`
	Quota    Quota  `json:"quota,omitzero" doc:"for the role own"`
}

// UserChange is the body of PATCH /v1/users/NAME. What it leaves out stays.
type UserChange struct {
	Role        string `json:"role,omitempty" enum:"none,monitor,view,operate,own,administer"`
	Tags        Names  `json:"tags,omitempty" doc:"limit the role view, operate or own to VMs with one of these tags"`
	AllVMs      bool   `json:"all-vms,omitempty" doc:"remove the limit to tags"`
	NewPassword bool   `json:"new-password,omitempty" doc:"generate a password, which ends the user's sessions and tokens"`
	ResetTOTP   bool   `json:"reset-totp,omitempty" doc:"let the user log in without a one-time code"`

	Quota       *Quota     `json:"quota,omitempty" doc:"replaces the quota; an empty one removes it"`
	Disabled    *bool      `json:"disabled,omitempty"`
	Expires     *time.Time `json:"expires,omitempty" doc:"0001-01-01T00:00:00Z: never"`
	RequireTOTP *bool      `json:"require-totp,omitempty"`
}

// AccessChange is the answer to a change of users, tokens or certificates.
type AccessChange struct {
	Password string   `json:"password,omitempty" doc:"the generated password; it is shown once"`
	Warnings []string `json:"warnings,omitempty" doc:"nodes that do not have the change yet, or will lose it when they restart"`
}

// PasswordChange is the body of PUT /v1/session/password.
type PasswordChange struct {
	Password string `json:"password" maxLength:"256" doc:"the current password"`
	New      string `json:"new" minLength:"12" maxLength:"256"`
}

// TOTPSecret is a new secret for one-time codes. It takes effect once a
// TOTPChange has confirmed it.
type TOTPSecret struct {
	Secret string `json:"secret" doc:"in base32"`
	URI    string `json:"uri" doc:"for an authenticator app"`
}

// TOTPChange is the body of PUT /v1/session/totp.
type TOTPChange struct {
	Password string `json:"password" maxLength:"256"`
	Secret   string `json:"secret,omitempty" maxLength:"128" doc:"the new secret; omit it to turn one-time codes off"`
	Code     string `json:"code" maxLength:"16" doc:"a code of the new secret, or of the current one if there is no new secret"`
}

// Certificate is a TLS certificate that nodes present to browsers instead of
// the installation's own.
type Certificate struct {
	Name    string    `json:"name" doc:"the certificate's first host name"`
	Hosts   []string  `json:"hosts" doc:"the names and addresses that the certificate is served for"`
	Issuer  string    `json:"issuer"`
	Expires time.Time `json:"expires"`
	Node    string    `json:"node,omitempty" doc:"the only node that has its key, which it made for a certificate request; absent if all nodes have the key"`
}

// NewCertificate is the body of POST /v1/certificates.
type NewCertificate struct {
	PEM string `json:"pem" maxLength:"32768" doc:"the server's certificate, its issuers, and its private key"`
}
