// Package thresholds has the administrator's rules for alerts on load. They are in a replicated table, and each
// node checks its own VMs, itself and the pools against them.
package thresholds
