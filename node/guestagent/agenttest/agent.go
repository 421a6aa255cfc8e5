package agenttest

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"
)

// Agent answers a stream of requests. Any goroutine may use it.
type Agent struct {
	Guest Guest

	mu       sync.Mutex
	line     []byte
	replies  map[string]string
	frozen   bool
	clock    time.Time
	commands []string
}

const interfaces = `{"return": [
{"name": "lo", "ip-addresses": [{"ip-address-type": "ipv4", "ip-address": "127.0.0.1", "prefix": 8}]},
{"name": "ens17", "hardware-address": "52:54:00:12:34:56", "ip-addresses": [
{"ip-address-type": "ipv6", "ip-address": "2001:db8::7", "prefix": 64},
{"ip-address-type": "ipv6", "ip-address": "fe80::7", "prefix": 64},
{"ip-address-type": "ipv4", "ip-address": "192.0.2.7", "prefix": 24}]}]}`

// Override has a command take effect and be answered by other bytes, until Restore.
func (a *Agent) Override(command, reply string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.replies == nil {
		a.replies = map[string]string{}
	}
	a.replies[command] = reply
}

// Do lets f read or change the guest while the agent serves.
func (a *Agent) Do(f func(*Guest)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	f(&a.Guest)
}

// Restore ends all overrides.
func (a *Agent) Restore() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.replies = nil
}

// State reports whether the file systems are frozen, and what the clock was set to last.
func (a *Agent) State() (frozen bool, clock time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.frozen, a.clock
}

// Commands returns the commands that have changed the guest since the last call.
func (a *Agent) Commands() (all []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	all, a.commands = a.commands, nil
	return all
}

// Serve takes bytes from the host, and returns the bytes of the answers.
func (a *Agent) Serve(p []byte) (out []byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, b := range p {
		switch b {
		case 0xFF: // not valid in JSON, so it resets the parser
			a.line, out = nil, append(out, failure("JSON parse error")...)
		case '\n':
			a.line, out = nil, append(out, a.answer(a.line)...)
		default:
			a.line = append(a.line, b)
		}
	}
	return out
}

func failure(why string) string {
	return fmt.Sprintf(`{"error": {"class": "GenericError", "desc": %q}}`+"\n", why)
}

type request struct {
	Execute   string
	Arguments arguments
}

func (a *Agent) answer(line []byte) string {
	var r request
	if err := json.Unmarshal(line, &r); err != nil {
		return failure("JSON parse error")
	}
	reply := a.execute(r)
	if other, ok := a.replies[r.Execute]; ok {
		return other
	}
	return reply
}

func (a *Agent) execute(r request) string {
	switch {
	case r.Execute == "guest-sync-delimited":
		return fmt.Sprintf("\xFF"+`{"return": %d}`+"\n", r.Arguments.ID)
	case a.frozen && r.Execute != "guest-fsfreeze-thaw":
		return failure("Command " + r.Execute + " has been disabled: the agent is in frozen state")
	case r.Execute == "guest-network-get-interfaces":
		return string(slices.DeleteFunc([]byte(interfaces), func(b byte) bool { return b == '\n' })) + "\n"
	}
	if reply := a.Guest.report(r.Execute); reply != "" {
		return reply
	}
	a.commands = append(a.commands, r.Execute)
	switch r.Execute {
	case "guest-fsfreeze-freeze", "guest-fsfreeze-thaw":
		a.frozen = r.Execute == "guest-fsfreeze-freeze"
		return `{"return": 1}` + "\n"
	case "guest-set-time":
		a.clock = time.Unix(0, r.Arguments.Time)
		return `{"return": {}}` + "\n"
	case "guest-shutdown":
		return ""
	}
	return a.Guest.execute(r.Execute, r.Arguments)
}
