package agenttest

import (
	"encoding/json"
	"fmt"
	"time"
)

// Guest is the system behind an Agent. Set its fields before the agent serves, or by Agent.Do.
type Guest struct {
	Files     map[string][]byte
	Passwords map[string]string // by user; only these users exist
	Programs  map[string]func(args []string, input []byte) Exit
	Used      uint64 // bytes of the root file system, which has RootSize

	open      map[int64]*openFile
	processes map[int64]process
	lastID    int64
}

// RootSize is the size of the root file system.
const RootSize = 10 << 30

// Exit is how a program ends.
type Exit struct {
	After          time.Duration
	Code, Signal   int
	Stdout, Stderr []byte
}

type process struct {
	Exit
	end time.Time
}

type openFile struct {
	path, mode string
	at         int
}

// OpenFiles counts the handles that are not closed.
func (g *Guest) OpenFiles() int { return len(g.open) }

// arguments has a field for each argument of any command.
type arguments struct {
	ID, Time, PID, Handle int64
	Count                 *int
	Path, Mode, Username  string
	Arg                   []string
	Password              []byte
	Crypted               *bool
	Data                  []byte `json:"buf-b64"`
	Input                 []byte `json:"input-data"`
	Capture               bool   `json:"capture-output"`
}

type object = map[string]any

func success(v any) string {
	text, _ := json.Marshal(object{"return": v})
	return string(text) + "\n"
}

// report answers the commands that change nothing; "" for others.
func (g *Guest) report(command string) string {
	switch command {
	case "guest-get-osinfo":
		return success(object{"id": "debian", "name": "Debian GNU/Linux", "pretty-name": "Debian GNU/Linux 12 (bookworm)", "kernel-release": "6.1.0-18-amd64"})
	case "guest-get-fsinfo":
		return success([]object{
			{"name": "loop0", "mountpoint": "/snap/core/1", "type": "squashfs", "used-bytes": 1 << 20, "total-bytes": 1 << 20, "disk": []object{}},
			{"name": "vdb", "mountpoint": "/mnt", "type": "xfs", "disk": []object{}},
			{"name": "vda1", "mountpoint": "/", "type": "ext4", "used-bytes": g.Used, "total-bytes": RootSize, "disk": []object{{"bus-type": "virtio"}}},
		})
	}
	return ""
}

// execute answers the commands for users, programs and files.
func (g *Guest) execute(command string, a arguments) string {
	if g.open == nil {
		g.open, g.processes, g.lastID = map[int64]*openFile{}, map[int64]process{}, 1000
	}
	switch command {
	case "guest-set-user-password":
		if _, ok := g.Passwords[a.Username]; !ok || a.Crypted == nil || *a.Crypted {
			return failure("child process has failed to set user password")
		}
		g.Passwords[a.Username] = string(a.Password)
		return success(object{})
	case "guest-fstrim":
		return success(object{"paths": []object{
			{"path": "/", "trimmed": RootSize - g.Used, "minimum": 0},
			{"path": "/mnt", "error": "trim not supported"},
		}})
	case "guest-exec":
		return g.start(a)
	case "guest-exec-status":
		return g.status(a.PID)
	case "guest-file-open":
		if a.Mode == "wb" && g.Files != nil {
			g.Files[a.Path] = []byte{}
		}
		if _, ok := g.Files[a.Path]; !ok {
			return failure(fmt.Sprintf("failed to open file '%s' (mode: '%s'): No such file or directory", a.Path, a.Mode))
		}
		g.lastID++
		g.open[g.lastID] = &openFile{path: a.Path, mode: a.Mode}
		return success(g.lastID)
	case "guest-file-read", "guest-file-write", "guest-file-close":
		return g.useFile(command, a)
	}
	return failure("The command " + command + " has not been found")
}

func (g *Guest) start(a arguments) string {
	program := g.Programs[a.Path]
	if program == nil {
		return failure("Failed to execute child process (No such file or directory)")
	}
	x := program(a.Arg, a.Input)
	if !a.Capture {
		x.Stdout, x.Stderr = nil, nil
	}
	g.lastID++
	g.processes[g.lastID] = process{x, time.Now().Add(x.After)}
	return success(object{"pid": g.lastID})
}

func (g *Guest) status(pid int64) string {
	p, ok := g.processes[pid]
	switch {
	case !ok:
		return failure("Invalid parameter 'pid'")
	case time.Now().Before(p.end):
		return success(object{"exited": false})
	}
	delete(g.processes, pid)
	s := object{"exited": true, "exitcode": p.Code}
	if p.Signal != 0 {
		s = object{"exited": true, "signal": p.Signal}
	}
	for key, data := range map[string][]byte{"out-data": p.Stdout, "err-data": p.Stderr} {
		if len(data) > 0 {
			s[key] = data
		}
	}
	return success(s)
}

func (g *Guest) useFile(command string, a arguments) string {
	f := g.open[a.Handle]
	switch {
	case f == nil:
		return failure(fmt.Sprintf("handle '%d' has not been found", a.Handle))
	case command == "guest-file-close":
		delete(g.open, a.Handle)
		return success(object{})
	case command == "guest-file-write" && f.mode == "wb":
		g.Files[f.path] = append(g.Files[f.path], a.Data...)
		return success(object{"count": len(a.Data), "eof": false})
	case command == "guest-file-read" && f.mode == "rb":
		want := 4096
		if a.Count != nil {
			want = *a.Count
		}
		rest := g.Files[f.path][f.at:]
		n := min(want, len(rest))
		f.at += n
		return success(object{"count": n, "buf-b64": rest[:n], "eof": n < want})
	}
	return failure("Bad file descriptor")
}
