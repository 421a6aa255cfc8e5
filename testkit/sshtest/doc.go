// Package sshtest runs OpenSSH's server on loopback, for SFTP alone and without privileges.
//
// Imports allowed: testkit/tier.
package sshtest
