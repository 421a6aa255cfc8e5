// Package shell quotes the words of commands that are printed for the user to paste.
//
// Imports allowed: none.
package shell
