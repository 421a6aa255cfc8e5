package apps

import (
	"fmt"
	"regexp"
	"strconv"
)

// The lines that the guest prints.
const (
	Mark   = "RINGO-MARK"
	Done   = "RINGO-APPS-DONE"
	Failed = "RINGO-APPS-FAILED"
)

// The applications.
const (
	Postgres = "postgres"
	Nginx    = "nginx"
	Redis    = "redis"
)

// PostgresBin is the folder of PostgreSQL's programs.
const PostgresBin = "/usr/lib/postgresql/15/bin/"

// The guest's roles, which role= on the kernel's command line selects. loads=
// names the loads to run.
const (
	Server = "server"
	Client = "client"
	Both   = "both"
	// Repeat is a Server that repeats the work that work= names: Postgres,
	// Compute or none. It prints Mark when it is up, and after each round.
	Repeat = "repeat"
	// RepeatingClient is a Client that repeats the work Postgres on the server, and prints Mark as Repeat does.
	RepeatingClient = "repeating-client"
)

// Compute is the work that rewrites 16 MiB with pseudorandom numbers.
const Compute = "compute"

// ServerAddress is the address of a Server.
const ServerAddress = "10.0.0.1"

// Load is one run of a client.
type Load struct {
	App          string
	Connections  int
	Transactions int
}

// Loads runs each application with one connection, where latency dominates, and
// with many connections.
var Loads = []Load{
	{Postgres, 1, 400}, {Postgres, 8, 400},
	{Nginx, 1, 2000}, {Nginx, 50, 5000},
	{Redis, 1, 2000}, {Redis, 50, 10000},
}

// Name returns the name of the load's row, such as redis-50.
func (l Load) Name() string { return fmt.Sprint(l.App, "-", l.Connections) }

// Sample has a machine's counters at a Mark.
type Sample struct {
	Busy  uint64 // ticks in which the CPU was not idle
	Exits uint64 // the sum over all VMs
}

// String returns the line in which a Linux reports the sample.
func (s Sample) String() string { return fmt.Sprintf("sample %d %d.", s.Busy, s.Exits) }

var sampleLine = regexp.MustCompile(`sample (\d{1,19}) (\d{1,19})\.`)

// Samples parses the lines that Sample.String has written to a console.
func Samples(console []byte) (all []Sample) {
	for _, m := range sampleLine.FindAllStringSubmatch(string(console), -1) {
		busy, _ := strconv.ParseUint(m[1], 10, 64) // 19 digits fit
		exits, _ := strconv.ParseUint(m[2], 10, 64)
		all = append(all, Sample{busy, exits})
	}
	return all
}
