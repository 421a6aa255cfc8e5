// Command guest is the first process of the Linux that runs the application benchmark (package apps).
//
// The kernel's command line has role=, loads=, and disk= for PostgreSQL. With bare=1 it prints the machine's
// counters itself, and with endless=1 it repeats its first load, for a profile.
package main
