// Package group is the Go side of what the vCPUs of one VM have in common in
// every backend: who they are, and the stage-2 flush that waits for all of them.
//
// Imports allowed: vcpu, memory, vcpu/loop.
package group
