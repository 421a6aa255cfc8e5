// Package directories connects the logins by LDAP and OIDC with the node, and edits their definitions.
package directories
