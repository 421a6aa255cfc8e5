package pathspeed

import (
	"fmt"
	"strings"
)

// Lines on a machine's console.
const (
	Endless = "path: endless" // the load runs until the machine is ended
	Done    = "path: done"
	Failed  = "path: failed: "
)

// Options are the words NAME=VALUE of a command line.
type Options map[string]string

// ParseOptions reads them.
func ParseOptions(words []string) Options {
	o := Options{}
	for _, w := range words {
		name, value, _ := strings.Cut(w, "=")
		o[name] = value
	}
	return o
}

// Meter returns the ticks in which the machine has not been idle.
type Meter func() uint64

// Ticks is what work takes, without what the meter itself takes.
func (m Meter) Ticks(work func() error) (uint64, error) {
	m() // the first reading is slower
	first, second := m(), m()
	err := work()
	ticks := m() - second
	return ticks - min(ticks, second-first), err
}

// PrintRow prints the ticks for each of n things.
func PrintRow(name string, ticks uint64, n int) { fmt.Printf("bench %s %d\n", name, ticks/uint64(n)) }

// PrintEnd prints the last line.
func PrintEnd(err error) {
	if err != nil {
		fmt.Println(Failed + strings.ReplaceAll(err.Error(), "\n", "; "))
		return
	}
	fmt.Println(Done)
}
