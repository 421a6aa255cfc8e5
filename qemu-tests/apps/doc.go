// Package apps defines the application benchmark: Debian's PostgreSQL, nginx
// and Redis under their usual clients. The command in guest runs it, in VMs and
// on a bare machine, and prints Mark before and after each Load. At each Mark,
// the system that owns the machine reads its counters.
package apps
