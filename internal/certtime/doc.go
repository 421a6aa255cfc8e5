// Package certtime chooses the time at which a node checks another node's certificates.
//
// Imports allowed: none.
package certtime
