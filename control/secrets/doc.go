// Package secrets keeps the passwords and keys with which the nodes reach other servers.
package secrets
