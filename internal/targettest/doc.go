// Package targettest runs the processes and Linux VMs that serve as storage targets in tests.
//
// Imports allowed: none.
package targettest
