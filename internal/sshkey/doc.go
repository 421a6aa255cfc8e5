// Package sshkey checks SSH public keys, and reads them in the file formats
// that users commonly have.
//
// Imports allowed: internal/lazyregexp.
//
// Sources: sshd(8), section "AUTHORIZED_KEYS FILE FORMAT"; RFC 4716.
package sshkey
