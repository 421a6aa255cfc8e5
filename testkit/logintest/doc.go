// Package logintest has user directories for tests. It runs third-party
// servers: OpenLDAP, Samba and an OpenID provider. It also has models of a
// domain controller and of a provider, which can be made to misbehave.
//
// Imports allowed: none.
package logintest

// Password returns a user's password, which is the same in all these
// directories.
func Password(user string) string { return "password of " + user }
