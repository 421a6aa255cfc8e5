package qemutests

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Verdict is how a test ended.
type Verdict string

// Verdicts. A test that is skipped has not passed.
const (
	Pass Verdict = "PASS"
	Fail Verdict = "FAIL"
	Skip Verdict = "SKIP"
)

// Result is a verdict with what a person needs to look into it.
type Result struct {
	Name    string
	Verdict Verdict
	Reason  string // "" for Pass
	Log     string // file with the whole console
	Tail    string // the console's last lines, of a failure
	Seed    uint64
	Took    time.Duration
	Queued  time.Duration // spent waiting for other emulators to end
}

// String gives the result in a line.
func (r Result) String() string {
	s := fmt.Sprintf("%s %s (%.1fs, seed %d)", r.Verdict, r.Name, r.Took.Seconds(), r.Seed)
	if r.Reason != "" {
		s += ": " + r.Reason
	}
	if r.Log != "" {
		s += "\n    log: " + r.Log
	}
	if r.Tail != "" {
		s += "\n    the console's last lines:\n" + r.Tail
	}
	return s
}

// NotStarted is the result of a test case that could not be prepared.
func (r Result) NotStarted(err error) Result {
	r.Reason = err.Error()
	if errors.Is(err, ErrAbsent) {
		r.Verdict = Skip
	}
	return r
}

// Run carries out one test case, and before it the one that it needs. A cancelled
// context ends it early.
func (l Lab) Run(ctx context.Context, s Case, seed uint64) Result {
	var first Result
	if s.First != nil {
		s.Disk = l.diskOf(s.Name)
		if err := makeDisk(s.Disk); err != nil {
			return Result{Name: s.Name, Seed: seed, Verdict: Fail, Reason: err.Error()}
		}
		before := *s.First
		before.Name, before.Disk = s.firstName(), s.Disk
		if first = l.Run(ctx, before, seed); first.Verdict != Pass {
			return first
		}
	}
	r := l.run(ctx, s, seed)
	r.Took += first.Took
	r.Queued += first.Queued
	return r
}

// run carries out the test case itself.
func (l Lab) run(ctx context.Context, s Case, seed uint64) Result {
	s = s.WithDefaults(seed)
	r := Result{Name: s.Name, Seed: seed, Verdict: Fail}
	if !s.Idle {
		var free func()
		free, r.Queued = TakeSlots(s.nodes())
		defer free()
	}
	end, err := s.servePage()
	if err != nil {
		r.Reason = err.Error()
		return r
	}
	defer end()
	var arrays []*array
	endSAN, err := l.serveSAN(&s)
	if err == nil {
		defer endSAN()
		arrays, endSAN, err = l.serveArrays(&s)
	}
	if err != nil {
		return r.NotStarted(err)
	}
	defer endSAN()
	rules, err := s.Compile()
	if err != nil {
		r.Reason = err.Error()
		return r
	}
	machines, nodes, err := l.machines(s)
	if err != nil {
		return r.NotStarted(err)
	}
	for _, n := range nodes {
		n.Arrays = arrays
	}
	if s.LAN {
		l, err := newLAN()
		if err != nil {
			r.Reason = err.Error()
			return r
		}
		defer l.Close()
		l.SetSites(s.lanSites(false))
		for i, m := range machines {
			m.Args = append(slices.Clip(m.Args), l.Arguments(i)...)
		}
		for _, n := range nodes {
			n.LAN = l
		}
	}
	if s.PartnerCables > 0 {
		p, err := l.startPartner(s.PartnerCables)
		if err != nil {
			return r.NotStarted(err)
		}
		defer p.close()
		machines[0].Args, nodes[0].Partner = append(slices.Clip(machines[0].Args), p.arguments(0, s.PartnerNIC)...), p
	}
	if s.Switch != nil {
		sw, err := l.cableToSwitch(&s, nodes)
		if err != nil {
			return r.NotStarted(err)
		}
		defer sw.Close()
	}
	start := time.Now()
	r.Log = filepath.Join(l.folder(), s.Name+".log")
	k := &console{c: rules}
	if nodes == nil {
		err = machines[0].emulate(ctx, k, r.Log)
	} else {
		err = l.administer(ctx, machines, nodes, k)
	}
	if err == nil && s.Review != nil {
		err = review(r.Log, s.Review)
	}
	if err != nil {
		r.Reason = err.Error()
		r.Tail = "    | " + strings.Join(append(k.recent, clip(string(k.line))), "\n    | ")
	} else {
		r.Verdict = Pass
		if s.Cloud { // it has a GB
			_ = os.Remove(machines[0].nvme)
		}
	}
	r.Took = time.Since(start)
	return r
}

func review(log string, judge func(console []byte) error) error {
	console, err := os.ReadFile(log)
	if err != nil {
		return err
	}
	return judge(console)
}

// machines prepares the one machine of most test cases, or all that are managed.
func (l Lab) machines(s Case) ([]*Machine, []*Managed, error) {
	if s.Manage != nil {
		return l.install(s)
	}
	m, err := l.Prepare(s)
	return []*Machine{m}, nil, err
}

// ending is how an emulator ended. Code is 0 if the guest switched it off.
type ending struct {
	exited bool // by itself; else the runner ended it
	code   int
	text   string
	stuck  string // where the processors stood when time was up
}

// emulate runs the emulator until it ends, the script is through, something
// forbidden appears, or time is up.
func (m *Machine) emulate(ctx context.Context, k *console, logName string) error {
	log, err := os.Create(logName)
	if err != nil {
		return err
	}
	defer log.Close()

	ctx, cancel := context.WithTimeout(ctx, m.Timeout)
	defer cancel()
	k.log = log
	watch := &watcher{k: k, stop: cancel, stopAtEnd: m.Exit == Killed && m.Manage == nil}
	start := m.emulateQEMU
	if m.isBochs() {
		start = m.emulateBochs
	}
	end, err := start(ctx, watch)
	if err != nil {
		return err
	}
	return m.judge(k, end, ctx)
}

// emulateQEMU runs QEMU, or what takes its arguments, with the serial port on
// its standard input and output.
func (m *Machine) emulateQEMU(ctx context.Context, watch *watcher) (ending, error) {
	q, err := NewMonitor()
	if err != nil {
		return ending{}, err
	}
	defer q.Close()
	m.monitor.Store(q)
	if m.Web != nil {
		if m.web, err = freeAddress(); err != nil {
			return ending{}, err
		}
		go m.Web(ctx, "http://"+m.web)
	}
	args := append(m.Command(), q.Args()...)
	fmt.Fprintf(watch.k.log, "%q\n", args)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	input, err := cmd.StdinPipe()
	if err != nil {
		return ending{}, err
	}
	watch.k.input = input
	cmd.Stdout, cmd.Stderr = watch, watch
	if m.Disturbed {
		quiet, calm := context.WithCancel(ctx)
		defer calm()
		go q.disturb(quiet)
	}
	stuck := ""
	state, err := RunGroup(cmd, func() {
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			stuck = m.whereStuck(q, watch.k.log)
		}
	})
	if err != nil {
		return ending{}, err
	}
	return ending{exited: state.Exited(), code: state.ExitCode(), text: state.String(), stuck: stuck}, nil
}

// emulateBochs runs Bochs with the serial port on its connection. What Bochs
// itself says is the end of the log.
func (m *Machine) emulateBochs(ctx context.Context, watch *watcher) (ending, error) {
	b, err := m.newBochs(ctx)
	if err != nil {
		return ending{}, err
	}
	fmt.Fprintf(watch.k.log, "%q\n", b.cmd.Args)
	end, err := b.run(func(line net.Conn) {
		watch.k.input = line
		_, _ = io.Copy(watch, line) // ends with Bochs
	})
	fmt.Fprintf(watch.k.log, "\n[Bochs: %s]\n%s", end.text, b.screen.bytes)
	return end, err
}

// judge turns what was seen into a verdict. A time limit explains a missing
// step and so is part of the message.
func (m *Machine) judge(k *console, end ending, ctx context.Context) error {
	err := k.finish()
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = errors.Join(fmt.Errorf("not finished within %v", m.Timeout), err)
		if end.stuck != "" {
			err = fmt.Errorf("%w\n%s", err, end.stuck)
		}
		return err
	}
	switch {
	case err != nil && end.exited:
		return fmt.Errorf("%w; the emulator ended with code %d", err, end.code)
	case err != nil:
		return err
	case m.Exit != Killed && end.code != m.Exit:
		return fmt.Errorf("the emulator ended with %s, expected code %d", end.text, m.Exit)
	}
	return nil
}

// linger is how long a run goes on after a line that fails it: the report of a
// crash, or a panic's trace, comes after its first line.
const linger = 2 * time.Second

// watcher ends the run when the console decides it.
type watcher struct {
	k         *console
	stop      func()
	stopAtEnd bool
	failed    bool
}

func (w *watcher) Write(p []byte) (int, error) {
	n, err := w.k.Write(p)
	switch {
	case w.failed:
	case w.k.err != nil:
		w.failed = true
		time.AfterFunc(linger, w.stop)
	case w.k.done && w.stopAtEnd:
		w.stop()
	}
	return n, err
}

// RunGroup runs a command in a process group of its own and ends the whole
// group with it: what it started must not stay either. The group also ends if
// this program dies; Linux ties that to the thread, which is why it is kept.
// Before a run is cut off, beforeEnd is called.
func RunGroup(cmd *exec.Cmd, beforeEnd func()) (*os.ProcessState, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	killGroup := func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.Cancel = func() error {
		beforeEnd()
		return killGroup()
	}
	cmd.WaitDelay = 5 * time.Second
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	err := cmd.Wait()
	_ = killGroup() // what is left of the group; usually nothing
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) && cmd.ProcessState == nil {
		return nil, err
	}
	return cmd.ProcessState, nil
}
