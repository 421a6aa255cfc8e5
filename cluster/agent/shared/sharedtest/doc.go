// Package sharedtest is an in-memory shared LUN for tests. It passes the suite of package fencetest.
//
// Imports allowed: storage/block, storage/ram.
package sharedtest
