package qemutests

import (
	"bytes"
	"debug/elf"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"
)

// A machine that does not finish in time is asked where its processors stand
// before it is ended: a stand-still in a run that nobody watches leaves no
// other trace.

// Monitor is QEMU's human monitor on a socket of its own.
type Monitor struct {
	folder string
}

func NewMonitor() (*Monitor, error) {
	folder, err := os.MkdirTemp("", "ringo-")
	return &Monitor{folder}, err
}

func (q *Monitor) Close() { _ = os.RemoveAll(q.folder) }

func (q *Monitor) socket() string { return filepath.Join(q.folder, "monitor") }

func (q *Monitor) Args() []string {
	return []string{"-monitor", "unix:" + q.socket() + ",server=on,wait=off"}
}

// Ask sends the monitor commands and returns all that it says within a second
// after each, or until its next prompt if the machine is slower, but for ten seconds at most.
func (q *Monitor) Ask(commands ...string) (string, error) {
	conn, err := net.DialTimeout("unix", q.socket(), time.Second)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	var out bytes.Buffer
	for i, c := range commands {
		_ = conn.SetDeadline(time.Now().Add(time.Second))
		if _, err := fmt.Fprintln(conn, c); err != nil {
			return out.String(), err
		}
		for range 10 {
			_, err := out.ReadFrom(conn)
			if !errors.Is(err, os.ErrDeadlineExceeded) || bytes.Count(out.Bytes(), []byte("(qemu) ")) > i+1 {
				break
			}
			_ = conn.SetDeadline(time.Now().Add(time.Second))
		}
	}
	return out.String(), nil
}

// whereStuck asks twice for every processor's registers, and once for its APIC and
// its stack, writes the answers to the log and gives a line for each processor.
func (m *Machine) whereStuck(q *Monitor, log interface{ Write([]byte) (int, error) }) string {
	names := loadSymbols(m.KernelPath + ".elf")
	ask := func(commands ...string) string {
		said, err := q.Ask(commands...)
		if err != nil {
			said += "monitor: " + err.Error()
		}
		fmt.Fprintf(log, "\n[monitor]\n%s\n", said)
		return said
	}
	lines := standing(ask("info registers -a"), names)
	for cpu := range m.SMP {
		said := ask("cpu "+strconv.Itoa(cpu), "info lapic", "x/100gx $sp")
		lines = append(lines, fmt.Sprintf("CPU %d: stack: %s", cpu, strings.Join(callers(said, names), " < ")))
	}
	return strings.Join(append(lines, standing(ask("info registers -a"), names)...), "\n")
}

var (
	cpuLine   = regexp.MustCompile(`(?m)^CPU#(\d+)`)
	ripLine   = regexp.MustCompile(`[RE]IP=([0-9a-f]+).*HLT=(\d)`)
	stackLine = regexp.MustCompile(`(?m)^[0-9a-f]{16}: (0x[0-9a-f]{16}) (0x[0-9a-f]{16})`)
)

// maxCallers is how many functions of a stack are named.
const maxCallers = 12

// callers finds the functions whose addresses lie on a stack, the innermost first.
// Not each of them must be one that has called the next: old addresses stay.
func callers(memory string, names symbols) []string {
	var found []string
	for _, m := range stackLine.FindAllStringSubmatch(memory, -1) {
		for _, word := range m[1:] {
			pc, _ := strconv.ParseUint(word, 0, 64)
			if name := names.at(pc); name != "?" && len(found) < maxCallers {
				found = append(found, name)
			}
		}
	}
	return found
}

// standing finds in "info registers -a" where each processor stands.
func standing(registers string, names symbols) []string {
	var lines []string
	at := cpuLine.FindAllStringSubmatchIndex(registers, -1)
	for i, m := range at {
		end := len(registers)
		if i+1 < len(at) {
			end = at[i+1][0]
		}
		rip := ripLine.FindStringSubmatch(registers[m[0]:end])
		if rip == nil {
			continue
		}
		pc, _ := strconv.ParseUint(rip[1], 16, 64)
		state := ""
		if rip[2] == "1" {
			state = ", halted"
		}
		lines = append(lines, fmt.Sprintf("CPU %s: %#x %s%s", registers[m[2]:m[3]], pc, names.at(pc), state))
	}
	return lines
}

// symbols are an image's functions by address.
type symbols []elf.Symbol

// loadSymbols reads an image's functions; without the file there are none.
func loadSymbols(path string) symbols {
	f, err := elf.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	all, err := f.Symbols()
	if err != nil {
		return nil
	}
	all = slices.DeleteFunc(all, func(s elf.Symbol) bool { return elf.ST_TYPE(s.Info) != elf.STT_FUNC || s.Size == 0 })
	sort.Slice(all, func(i, j int) bool { return all[i].Value < all[j].Value })
	return all
}

func (s symbols) at(pc uint64) string {
	i := sort.Search(len(s), func(i int) bool { return s[i].Value > pc })
	if i == 0 || pc >= s[i-1].Value+s[i-1].Size {
		return "?"
	}
	return fmt.Sprintf("%s+%#x", s[i-1].Name, pc-s[i-1].Value)
}
