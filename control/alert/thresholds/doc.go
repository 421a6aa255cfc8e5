// Package thresholds manages the administrator's rules for alerts on load. The rules are stored in a replicated
// table. Each node checks its own VMs, itself and the pools against them.
package thresholds
