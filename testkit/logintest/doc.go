// Package logintest has directories for tests: OpenLDAP, Samba and an OpenID provider of others, and
// models of a domain controller and of a provider, which can misbehave.
//
// Imports allowed: none.
package logintest

// Password is that of a user in each of them.
func Password(user string) string { return "password of " + user }
