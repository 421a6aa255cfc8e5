// Package nodekeys describes the members' keys, and takes the steps of a key rotation.
package nodekeys
