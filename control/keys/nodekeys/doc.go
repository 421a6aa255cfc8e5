// Package nodekeys describes the members' keys, and performs the steps of a key
// rotation.
package nodekeys
