// Command testinit is the first and only process of the test guest: it tells
// on the console what machine it finds, runs the checks that the kernel's
// command line names, and powers off.
//
//	ringo.test=NAME[,NAME...]   checks to run, see the table in checks.go
//	ringo.net=OWN/BITS,PEER     the addresses for the check "network"
//	ringo.end=poweroff          how to end: poweroff (default), reboot, halt,
//	                            panic, stay (never), or ask, which restarts in
//	                            the way that the console names
//
// What it prints, a line each:
//
//	RINGO-GUEST-UP cpus=2 mem=238944kB clocksource=kvm-clock
//	RINGO-CHECK timer PASS
//	RINGO-CHECK clock FAIL went back by 12 ns
//	RINGO-GUEST-DONE failed=1
//
// Checks of speed print a line "bench NAME TICKS" for the benchmark.
package main
