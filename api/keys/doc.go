// Package keys is how those who manage nodes and the nodes know each other.
//
// An installation has an Authority, a certificate authority of its own that signs
// nothing but its nodes and its users. It lives in a Folder on an administrator's
// PC. Each node gets a Node by its bundle, in the file ringo.keys: a certificate with
// which it signs its own for the addresses that it has, who may come in, and the
// secret that tokens are made with.
//
// The same users, and the same tokens, hold at all nodes of an installation. A Directory has them,
// and merges the changes that were made in the folder and on nodes.
//
// The Folder rotates node certificates, and the authority with the secret, in Steps. It gives each node
// its keys of each step in an update that the authority has signed (docs/internals/keys.md).
//
// Imports allowed: api/v1, internal/certtime, internal/limits.
//
// Sources: RFC 5280 sections 4.2.1.9 "Basic Constraints", 4.2.1.10 "Name
// Constraints" and 4.2.1.12 "Extended Key Usage"; RFC 8018 section 5.2 "PBKDF2";
// RFC 6238 "TOTP" and RFC 4226 section 5.3 "Generating an HOTP Value".
package keys
