// Package netcmd has ringoctl net and nic.
package netcmd
