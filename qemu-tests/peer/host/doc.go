// Command host is the first process of the Linux that plays the peer (package
// peer): it loads KVM, runs the benchmark's jobs with QEMU and tells how each
// went. When all are done it rests: the emulator is ended from outside.
package main
