// Package stackspeed measures the node's own TCP/IP stack: a connection between two of them
// in one process. The benchmark runs it at CPL 0 and, for comparison, as a process of Linux.
package stackspeed
