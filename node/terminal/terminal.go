package terminal

import (
	"sync"

	"ringo/internal/wait"
	"ringo/memory/budget"
)

// maxTyped bounds the input that waits for a guest beyond what its serial port
// holds itself.
const maxTyped = 64 << 10

// Port is what a Terminal needs of an hv.Console.
type Port interface {
	SetOutput(func([]byte))
	SetDrained(func())
	Input([]byte) int
}

// Terminal is a VM's serial console: what the guest printed, and a way to
// type. It exists as long as the VM is defined. Any goroutine may use it.
type Terminal struct {
	port    Port
	changed wait.Signal

	out  sync.Mutex
	back scrollback

	in    sync.Mutex
	typed []byte // not yet taken by the port
}

// New takes over a console; it keeps up to limit bytes of output, as far
// as the account has memory for them.
func New(port Port, limit uint64, account *budget.Account) *Terminal {
	t := &Terminal{back: scrollback{limit: int(limit), account: account}}
	t.Attach(port, limit)
	return t
}

// Attach connects the terminal to another port. The scrollback stays as far as the new limit
// allows, and waiting input is dropped.
func (t *Terminal) Attach(port Port, limit uint64) {
	t.in.Lock()
	last := t.port
	t.port, t.typed = port, nil
	t.in.Unlock()
	if last != nil {
		last.SetOutput(nil)
		last.SetDrained(nil)
	}
	t.out.Lock()
	t.back.resize(int(limit))
	t.out.Unlock()
	port.SetOutput(t.print)
	port.SetDrained(t.drained)
}

// Shrink frees the scrollback of a VM that is deleted, except for its last lines.
func (t *Terminal) Shrink() {
	t.out.Lock()
	defer t.out.Unlock()
	t.back.resize(min(t.back.limit, firstText))
}

// print takes the guest's output. The guest waits for it, so it is short.
func (t *Terminal) print(p []byte) {
	defer t.changed.Notify()
	t.out.Lock()
	defer t.out.Unlock()
	t.back.write(p)
}

// Watch fires when the guest has printed something.
func (t *Terminal) Watch() *wait.Watch { return t.changed.Watch() }

// End is the position after the newest byte of the guest's output.
func (t *Terminal) End() uint64 {
	t.out.Lock()
	defer t.out.Unlock()
	return t.back.end
}

// Tail is the position at which the newest lines of the output start.
func (t *Terminal) Tail(lines int) uint64 {
	t.out.Lock()
	defer t.out.Unlock()
	return t.back.tail(lines)
}

// Line is the position at which the line starts that the guest is printing.
func (t *Terminal) Line() uint64 {
	t.out.Lock()
	defer t.out.Unlock()
	return t.back.line()
}

// Read copies output from position at on into p. first is the position of the
// first byte copied; it is after at if bytes in between are gone.
func (t *Terminal) Read(p []byte, at uint64) (n int, first uint64) {
	t.out.Lock()
	defer t.out.Unlock()
	return t.back.read(p, at)
}

// Type sends p to the guest, in order, as fast as it reads. It takes less
// than p, and says how much, if too much waits already. It never waits.
func (t *Terminal) Type(p []byte) int {
	t.in.Lock()
	defer t.in.Unlock()
	n := min(len(p), maxTyped-len(t.typed))
	t.typed = append(t.typed, p[:n]...)
	t.send()
	return n
}

// drained goes on when the port has room again.
func (t *Terminal) drained() {
	t.in.Lock()
	defer t.in.Unlock()
	t.send()
}

// DropInput discards input that a guest has not read.
func (t *Terminal) DropInput() {
	t.in.Lock()
	defer t.in.Unlock()
	t.typed = nil
}

// send gives the port what it takes.
func (t *Terminal) send() {
	if len(t.typed) == 0 {
		return
	}
	t.typed = t.typed[:copy(t.typed, t.typed[t.port.Input(t.typed):])]
}
