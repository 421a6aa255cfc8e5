// Package targettest has a target.Store in memory with faults, and the contract that all stores fulfil.
package targettest
