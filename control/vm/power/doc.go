// Package power starts, stops and pauses VMs, local and HA ones alike.
package power
