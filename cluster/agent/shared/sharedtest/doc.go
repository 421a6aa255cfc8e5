// Package sharedtest is an in-memory shared LUN for tests. It passes the suite of package fencetest.
package sharedtest
