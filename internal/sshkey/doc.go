// Package sshkey checks SSH public keys, and reads them from the files in which users have them.
//
// Imports allowed: internal/lazyregexp.
//
// Sources: sshd(8), section "AUTHORIZED_KEYS FILE FORMAT"; RFC 4716.
package sshkey
