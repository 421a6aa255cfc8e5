// Package targettest runs the processes and Linux VMs that serve as storage targets and as
// LACP partners in tests.
//
// Imports allowed: none.
package targettest
