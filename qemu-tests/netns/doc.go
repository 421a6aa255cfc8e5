// Package netns runs this program again in a network namespace of its own, where tests and
// benchmarks make tap devices without a change to the machine's network.
package netns
