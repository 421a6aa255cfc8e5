package v1

// The types of directories.
const (
	LoginLDAP = "ldap"
	LoginOIDC = "oidc"
)

// SessionTokenPrefix begins a token that stands for a session. It is followed by the value of the session's cookie.
const SessionTokenPrefix = "ringo-session_"

// Directory is an entry of logins in ringo.yaml, without its name. It has one of LDAP and OIDC.
type Directory struct {
	LDAP        []string         `json:"ldap,omitempty" doc:"ldaps:// URLs, or ldap:// ones for StartTLS"`
	Base        string           `json:"base,omitempty" doc:"the DN below which users and groups are"`
	User        string           `json:"user,omitempty" doc:"the account with which the node searches"`
	OIDC        string           `json:"oidc,omitempty" doc:"the URL of the issuer"`
	Client      string           `json:"client,omitempty"`
	Hosts       []string         `json:"hosts,omitempty" doc:"HOST[:PORT] of the provider's endpoints, besides the issuer's"`
	Scopes      []string         `json:"scopes,omitempty"`
	Parameters  []string         `json:"parameters,omitempty" doc:"NAME=VALUE for the authorization request, such as prompt=consent"`
	GroupsClaim string           `json:"groups-claim,omitempty"`
	NameFrom    string           `json:"name-from,omitempty" doc:"the attribute or claim with a user's name"`
	Groups      []DirectoryGroup `json:"groups"`
	Secret      string           `json:"secret,omitempty" doc:"the name of the secret with the password of user, or the client's secret"`
	CA          string           `json:"ca,omitempty" doc:"certificates in PEM format. Default: the public CAs"`
	Proxy       string           `json:"proxy,omitempty"`
}

// DirectoryGroup gives a role to the members of a group.
type DirectoryGroup struct {
	Name string   `json:"name" doc:"for LDAP the group's DN"`
	Role string   `json:"role" enum:"monitor,view,operate,own,administer"`
	Tags []string `json:"tags,omitempty" minItems:"1" doc:"limit the role view, operate or own to VMs with one of these tags"`
}

// DirectoryStatus is a directory as one node sees it.
type DirectoryStatus struct {
	Name       string    `json:"name"`
	Definition Directory `json:"definition"`
	Problem    string    `json:"problem,omitempty" doc:"why the node's last request to it has failed"`
}

// LoginMethod is a directory that the login page offers.
type LoginMethod struct {
	Name string `json:"name"`
	Type string `json:"type" enum:"ldap,oidc"`
}

// DirectoryTest is the body of POST /v1/logins/NAME/test.
type DirectoryTest struct {
	User string `json:"user,omitempty" maxLength:"128" doc:"for LDAP: look this user up"`
}

// DirectoryUser is what a directory says of a user.
type DirectoryUser struct {
	User   string   `json:"user,omitempty"`
	Groups []string `json:"groups,omitempty" doc:"those of the definition that have the user"`
	Role   string   `json:"role,omitempty" doc:"none: the user has no access"`
	Tags   []string `json:"tags,omitempty"`
}

// SessionToken stands for a session in "Authorization: Bearer TOKEN", on the session's node.
type SessionToken struct {
	Token string `json:"token"`
}

// OIDCPath is where a browser begins a login by OIDC.
func OIDCPath(login string) string { return "/v1/login/oidc/" + login }

// OIDCRedirectPath is where the provider sends the browser back to.
func OIDCRedirectPath(login string) string { return OIDCPath(login) + "/callback" }
