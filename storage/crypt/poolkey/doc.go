// Package poolkey defines the key of an encrypted pool, and the forms in which it is kept: the recovery key from which
// it is derived, a copy encrypted under a passphrase, and shares of which any two reconstruct it.
//
// Imports allowed: none.
package poolkey
