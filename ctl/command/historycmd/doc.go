// Package historycmd has the commands that print the past load of a node and of a VM.
package historycmd
