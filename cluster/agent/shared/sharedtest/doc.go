// Package sharedtest is an in-memory shared LUN for tests.
//
// Imports allowed: storage.
package sharedtest
