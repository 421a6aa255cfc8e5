// Command panicking fails in the way that its first argument names, on the goroutine of a timer. With a second argument it
// does so in management.
package main
