// Package poolkey has the key of an encrypted pool, and the forms in which it is kept: the recovery key from
// which it is derived, a copy under a passphrase, and shares of which any two give it.
//
// Imports allowed: none.
package poolkey
