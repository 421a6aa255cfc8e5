// Package memnet is an in-memory network for tests. It works in real time and under
// testing/synctest.
//
// A Network models TCP: listeners, deadlines, flow control, latency, cut links, resets, and hosts
// that lose power. A test that needs no hosts uses Network.Listen and Network.Dial alone. Packets
// models UDP.
//
// An address is HOST:PORT or HOST, where HOST is any name. Addresses with an IP address are
// reported as *net.TCPAddr.
//
// Imports allowed: internal/wait.
package memnet
