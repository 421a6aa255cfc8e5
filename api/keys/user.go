package keys

import (
	"crypto/x509"
	"fmt"
	"slices"

	"ringo/api/v1"
)

// User is somebody who may come in.
type User struct {
	Name string `json:"name"`
	Role string `json:"role"`
	// Password is what was kept of it; nothing: no login by password.
	Password string `json:"password,omitempty"`
	// ID is random, and tells the user from removed ones of the same name. Users that a version
	// without IDs has added have none, and every certificate of their name is theirs.
	ID string `json:"id,omitempty"`
}

// Owns tells whether a certificate that the installation has signed is the user's.
func (u *User) Owns(c *x509.Certificate) bool {
	return c.Subject.CommonName == u.Name && (u.ID == "" || slices.Contains(c.Subject.OrganizationalUnit, u.ID))
}

// Roles are those there are, from least to most.
func Roles() []string { return []string{v1.RoleView, v1.RoleOperate, v1.RoleAdminister} }

// Allows says whether a role may do what needs another.
func Allows(role, needed string) bool {
	have := slices.Index(Roles(), role)
	return have >= 0 && have >= slices.Index(Roles(), needed)
}

// maxName bounds the names of users and nodes.
const maxName = 63

// CheckName says why a user or node cannot have a name: it stands in certificates, in
// files' names and in logs.
func CheckName(name string) error {
	ok := name != "" && len(name) <= maxName && name[0] != '.' && name[0] != '-' && name[len(name)-1] != '.'
	for i := range len(name) {
		c := name[i]
		letter := 'a' <= c|0x20 && c|0x20 <= 'z' || '0' <= c && c <= '9' || c == '-' || c == '_' || c == '.'
		ok = ok && letter && (c != '.' || i == 0 || name[i-1] != '.')
	}
	if !ok {
		return fmt.Errorf("found the name %q; keys are made for names of at most %d letters, digits, dashes, underscores and single dots between them", name, maxName)
	}
	return nil
}

func (u *User) check() error {
	if err := CheckName(u.Name); err != nil {
		return err
	}
	if !slices.Contains(Roles(), u.Role) {
		return fmt.Errorf("user %s: found the role %q; there are %q", u.Name, u.Role, Roles())
	}
	if u.Password == "" {
		return nil
	}
	if _, _, _, err := open(u.Password); err != nil {
		return fmt.Errorf("user %s: %w", u.Name, err)
	}
	return nil
}
