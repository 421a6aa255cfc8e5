// Package linktest has fixtures for tests that connect nodes: the keys of an installation, and an
// in-memory network.
package linktest
