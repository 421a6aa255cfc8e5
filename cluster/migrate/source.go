package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"ringo/hv"
	"ringo/memory"
)

// Version is that of the protocol.
const Version = 3

// Hello says what comes.
type Hello struct {
	Version    int    `json:"version"`
	ID         string `json:"id"` // of this move, unlike any other
	From       string `json:"from"`
	VM         string `json:"vm"`
	Definition string `json:"definition"` // as in ringo.yaml
	// Machine is what the guest knows of processor and clock (hv.Departure.Machine).
	Machine []byte `json:"machine"`
	// Disks says which disks come with the VM, by number, and their sizes.
	Disks map[int]uint64 `json:"disks,omitempty"`
	// Files are checksums of the files that the definition names.
	Files map[string]string `json:"files,omitempty"`
	// Epoch is that in which a cluster has given the VM to the source; 0: no cluster has.
	Epoch uint64 `json:"epoch,omitempty"`
	// SharedImages says that the VM writes to qcow2 images which both nodes reach, and that
	// the source flushes them once it is frozen. The target must confirm that it reads their
	// tables only after that; earlier versions do neither.
	SharedImages bool `json:"sharedImages,omitempty"`
	// Check has the target only look for obstacles.
	Check bool `json:"check,omitempty"`
}

// answer is what the target says to hello, state, go, ask and forget.
type answer struct {
	Node      string   `json:"node,omitempty"` // its name, to hello
	Obstacles []string `json:"obstacles,omitempty"`
	Runs      bool     `json:"runs,omitempty"`
	// SharedImages confirms Hello.SharedImages.
	SharedImages bool `json:"sharedImages,omitempty"`
}

// question is about a move, for the node that was to take the VM and no other: an
// address may have come to another node since.
type question struct {
	ID   string `json:"id"`
	Node string `json:"node"`
}

// Obstacles is why a VM cannot move: all that is in the way.
type Obstacles []string

func (o Obstacles) Error() string { return strings.Join(o, "; ") }

// Leaving is a VM that can be sent: an hv.Departure.
type Leaving interface {
	// Size is how many bytes the first Copy gives at most.
	Size() uint64
	Copy(hv.Content) (uint64, error)
	// Slow lets the VM run for only so many percent of its time.
	Slow(percent uint32) error
	Freeze(context.Context) error
	Ran() bool
	State() ([]byte, error)
}

// Options of a move.
type Options struct {
	// Downtime is how long the VM may stand still; DefaultDowntime if 0.
	Downtime time.Duration
	// Limit is how many bytes a second may be sent while the VM runs; 0 is any number. What
	// follows once it is frozen has no limit.
	Limit uint64
	// Progress is told now and then how many bytes were sent, and how many it will be at
	// least.
	Progress func(sent, total uint64)
	// Stood is told how long the VM stood still, once it runs on the target.
	Stood func(time.Duration)
	// Last is called with the target's name right before the VM is frozen. From then on the
	// VM must not be started here before Ask has said that it does not run there, even if
	// this node is restarted. After an error the VM stays.
	Last func(target string) error
	// Commit has a cluster decide that the VM is the target's, which has all of it then; or that
	// it stays, if it is not known whether the target has it, and why says so. After an error
	// the cluster lets it go on here. Without this function the target decides.
	Commit func(ctx context.Context, why error) error
}

const (
	// DefaultDowntime is little enough that no connection of the guest notices.
	DefaultDowntime = 100 * time.Millisecond
	// maxRounds is when it is clear that the guest writes as fast as the line carries,
	// however slow it is.
	maxRounds = 30
	// gain is how much shorter a round must be than the one before it, in percent. If it is
	// not, the guest gets half the time that it had.
	gain = 30
	// little is the part of the downtime that is not worth another round. Above it rounds go
	// on while they get shorter, so that most guests stand still for much less.
	little = 20
	// freezeTime is how long the VM may take to come to rest.
	freezeTime = 10 * time.Second
)

var (
	// ErrTooBusy says that the guest writes more than the line carries.
	ErrTooBusy = errors.New("the guest writes memory faster than the line to the other node carries it; allow a longer downtime, or move it when it has less to do")
	// ErrUnknown says that the line broke after "go": only the target knows whether the VM
	// runs there. Ask says it.
	ErrUnknown = errors.New("the line broke when the other node was about to take the VM")
)

// Check asks the target for obstacles, and sends nothing else.
func Check(c io.ReadWriter, h Hello) error {
	h.Check = true
	_, err := greet(newLine(c), h)
	return err
}

// greet gives the target's name.
func greet(l *line, h Hello) (target string, err error) {
	h.Version = Version
	if err := l.sendJSON(kindHello, h); err != nil {
		return "", err
	}
	a, err := l.agreed()
	if err == nil && h.SharedImages && !a.SharedImages {
		err = Obstacles{"the other node's version of Ringo would lose writes to the VM's qcow2 image on a LUN; update that node first, or shut the VM down"}
	}
	return a.Node, err
}

// agreed waits for an answer without obstacles.
func (l *line) agreed() (a answer, err error) {
	if err := l.expect(kindAnswer, &a); err != nil {
		return a, err
	}
	if len(a.Obstacles) > 0 {
		return a, Obstacles(a.Obstacles)
	}
	return a, nil
}

// Send moves a VM. If it returns nil, the VM runs on the target and must not run here any
// more. After ErrUnknown it stays frozen until Ask has said where it runs. After any other
// error it is this side's as before.
func Send(ctx context.Context, c io.ReadWriter, h Hello, vm Leaving, o Options) error {
	l := newLine(c)
	l.progress = func(sent uint64) {
		if o.Progress != nil {
			o.Progress(sent, max(sent, vm.Size()))
		}
	}
	target, err := greet(l, h)
	if err != nil {
		return err
	}
	if err := copyAll(ctx, l, vm, &o); err != nil {
		return err
	}
	if o.Last != nil {
		if err := o.Last(target); err != nil {
			return err
		}
	}
	frozen, cancel := context.WithTimeout(ctx, freezeTime)
	defer cancel()
	still := time.Now()
	if err := vm.Freeze(frozen); err != nil {
		return err
	}
	if _, err := vm.Copy(l); err != nil {
		return err
	}
	state, err := vm.State()
	if err == nil {
		err = l.sendNow(kindState, state)
	}
	if err == nil {
		_, err = l.agreed()
	}
	if err == nil {
		err = ctx.Err() // the last moment to cancel it
	}
	if err != nil {
		return err
	}
	run := byte(0)
	if vm.Ran() {
		run = 1
	}
	if o.Commit != nil {
		if err := l.hand(ctx, run, o.Commit); err != nil {
			return err
		}
		if o.Stood != nil {
			o.Stood(time.Since(still))
		}
		return nil
	}
	if err := l.sendNow(kindGo, []byte{run}); err != nil {
		return fmt.Errorf("%w: %w", ErrUnknown, err)
	}
	switch _, err := l.agreed(); {
	case err == nil:
		if o.Stood != nil {
			o.Stood(time.Since(still))
		}
		return nil
	case errors.As(err, new(Obstacles)):
		return err // the target has given it up
	default:
		return fmt.Errorf("%w: %w", ErrUnknown, err)
	}
}

// hand leaves the VM to what the cluster decides.
func (l *line) hand(ctx context.Context, run byte, commit func(context.Context, error) error) error {
	err := l.sendNow(kindHold, []byte{run})
	if err == nil {
		_, err = l.agreed()
	}
	return commit(ctx, err)
}

// copyAll sends rounds until the next one fits into the downtime, and does not get shorter
// either. A guest that writes as fast as the line carries is slowed down.
func copyAll(ctx context.Context, l *line, vm Leaving, o *Options) error {
	most := o.Downtime
	if most == 0 {
		most = DefaultDowntime
	}
	speed, last := uint32(100), time.Duration(0)
	l.pace = &pace{ctx: ctx, limit: o.Limit}
	defer func() { l.pace = nil }()
	for round := range maxRounds {
		begun, rested := time.Now(), l.pace.rested
		_, err := vm.Copy(l)
		if err == nil {
			err = l.sendNow(kindRound)
		}
		if err == nil {
			err = l.echo()
		}
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return err
		}
		// What was written during this round takes about as long, or less, and does not rest.
		took := time.Since(begun) - (l.pace.rested - rested)
		shrinks := took <= last*(100-gain)/100
		if round > 0 && took <= most && (!shrinks || took <= most/little) {
			return nil
		}
		if round > 1 && took > most && !shrinks && speed > 1 {
			speed /= 2
			if err := vm.Slow(speed); err != nil {
				return err
			}
		}
		last = took
	}
	return ErrTooBusy
}

// echo waits until the target has taken in a round.
func (l *line) echo() error {
	k, _, err := l.receive(nil)
	if err == nil && k != kindRound {
		err = fmt.Errorf("%w: %q in the place of the end of a round", ErrProtocol, k)
	}
	return err
}

// Ask finds out what became of a move whose line broke. It is an error if another node than
// the target answers.
func Ask(c io.ReadWriter, id, target string) (runs bool, err error) {
	a, err := query(c, kindAsk, id, target)
	return a.Runs, err
}

// Forget tells the target of a VM that runs there that this side has nothing of it any more
// and will not ask.
func Forget(c io.ReadWriter, id, target string) error {
	_, err := query(c, kindForget, id, target)
	return err
}

func query(c io.ReadWriter, k kind, id, target string) (answer, error) {
	l := newLine(c)
	if err := l.sendJSON(k, question{id, target}); err != nil {
		return answer{}, err
	}
	return l.agreed()
}

// Memory implements hv.Content.
func (l *line) Memory(at memory.GPA, p []byte) error {
	return l.content(kindMemory, number(uint64(at), 8), p)
}

// ZeroMemory implements hv.Content.
func (l *line) ZeroMemory(at memory.GPA, n uint64) error {
	return l.send(kindZero, number(uint64(at), 8), number(n, 8))
}

// Disk implements hv.Content.
func (l *line) Disk(i int, at uint64, p []byte) error {
	return l.content(kindDisk, append(number(uint64(i), 4), number(at, 8)...), p)
}

// ZeroDisk implements hv.Content. Zeroes count as progress, since Leaving.Size has them too.
func (l *line) ZeroDisk(i int, at, n uint64) error {
	l.advance(n)
	if err := l.send(kindBlank, number(uint64(i), 4), number(at, 8), number(n, 8)); err != nil {
		return err
	}
	// Gigabytes of zeroes are read before their messages fill the buffer, and the target gives
	// up on a silent source.
	if time.Since(l.flushed) < flushTime {
		return nil
	}
	l.flushed = time.Now()
	return l.w.Flush()
}
