// Package guests has the operations inside a running guest, by its agent: passwords, commands and files.
package guests
