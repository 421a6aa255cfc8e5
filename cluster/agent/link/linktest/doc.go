// Package linktest has fixtures for tests that connect nodes: the keys of an installation, and an
// adapter for memnet.
package linktest
