// Package apps defines the application benchmark: Debian's PostgreSQL, nginx and Redis under their usual
// clients. The command in guest runs it, in VMs and on a bare machine, and prints Mark before and after each
// Load. Whoever owns the machine then reads its counters.
package apps
