// Package vmid tells VMs apart. Each VM has a random ID from its creation on, and its name is only a label.
//
// Whatever outlives a request refers to a VM by its ID. Below level 0.5 a VM has no ID yet, and its name stands in.
// docs/internals/vm-identity.md has the rules.
//
// Imports allowed: none.
package vmid
