// Package sharedtest is an in-memory shared LUN for tests.
//
// Imports allowed: storage/block, storage/ram.
package sharedtest
