// Command stackinit is the first process of a Linux that the benchmark of the node's own
// TCP/IP stack compares Ringo with. It prints a row and turns the machine off.
package main
