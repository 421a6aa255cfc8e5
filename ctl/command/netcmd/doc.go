// Package netcmd implements ringoctl net and nic.
package netcmd
