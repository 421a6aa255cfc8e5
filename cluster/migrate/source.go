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

// Hello describes the VM to the destination.
type Hello struct {
	Version    int    `json:"version"`
	ID         string `json:"id"` // unique to this migration
	From       string `json:"from"`
	VM         string `json:"vm"`
	Definition string `json:"definition"` // as in ringo.yaml
	// Machine describes the guest's CPU and clock (hv.Departure.Machine).
	Machine []byte `json:"machine"`
	// Disks says which disks come with the VM, by number, and their sizes.
	Disks map[int]uint64 `json:"disks,omitempty"`
	// Files are checksums of the files that the definition names.
	Files map[string]string `json:"files,omitempty"`
	// Media are fingerprints of the volumes and LUNs in the CD drives, by drive.
	Media map[int]string `json:"media,omitempty"`
	// Epoch is the epoch in which the source owns an HA VM; 0 for a local VM.
	Epoch uint64 `json:"epoch,omitempty"`
	// SharedImages says that the VM writes to qcow2 images which both nodes reach, and that the
	// source flushes them once it is frozen. The destination must confirm that it reads their
	// tables only after that; earlier versions do neither.
	SharedImages bool `json:"sharedImages,omitempty"`
	// Check asks for the precheck only.
	Check bool `json:"check,omitempty"`
}

// answer is the destination's reply to hello, state, go, ask and forget.
type answer struct {
	Node      string   `json:"node,omitempty"` // its name, to hello
	Obstacles []string `json:"obstacles,omitempty"`
	Runs      bool     `json:"runs,omitempty"`
	// SharedImages confirms Hello.SharedImages.
	SharedImages bool `json:"sharedImages,omitempty"`
}

// question is about one migration, and names its destination: the address may belong to another
// node by now.
type question struct {
	ID   string `json:"id"`
	Node string `json:"node"`
}

// PrecheckError lists all reasons why a VM cannot be migrated.
type PrecheckError []string

func (o PrecheckError) Error() string { return strings.Join(o, "; ") }

// Outgoing is a VM that can be sent: an hv.Departure.
type Outgoing interface {
	// Size is how many bytes the first Copy gives at most.
	Size() uint64
	Copy(hv.Content) (uint64, error)
	// Slow throttles the VM to the given percentage of its time.
	Slow(percent uint32) error
	Freeze(context.Context) error
	Ran() bool
	State() ([]byte, error)
}

// Options of a migration.
type Options struct {
	// Downtime is how long the VM may be frozen. With 0 it is DefaultDowntime, to which the latency of
	// a long link is added.
	Downtime time.Duration
	// Limit is the bandwidth in bytes a second while the VM runs; 0 is unlimited. It does not apply
	// once the VM is frozen.
	Limit uint64
	// Progress is called now and then with the bytes sent and a lower bound of the total.
	Progress func(sent, total uint64)
	// ReportDowntime is called with the time for which the VM was frozen, once it runs on the
	// destination.
	ReportDowntime func(time.Duration)
	// BeforeFreeze is called with the destination's name right before the VM is frozen. From then
	// on the VM must not be started here until Ask has said that it does not run there, even if
	// this node restarts. An error aborts the migration.
	BeforeFreeze func(target string) error
	// Commit commits the migration of an HA VM in the cluster log. If why is set, the destination
	// may lack the VM's state, and it aborts instead. After an error the cluster resumes the VM
	// here. If it is nil, the destination commits.
	Commit func(ctx context.Context, why error) error
}

const (
	// DefaultDowntime is short enough that no network connection of the guest notices.
	DefaultDowntime = 100 * time.Millisecond
	// maxRounds is the number of rounds after which pre-copy counts as not converging, however much
	// the guest is throttled.
	maxRounds = 30
	// minShrink is how much shorter a round must be than the one before, in percent. Otherwise the
	// guest's CPU time is halved (auto-converge).
	minShrink = 30
	// negligibleDivisor gives the fraction of the downtime that is not worth another round. Above
	// it, rounds continue while they shrink, so that most guests are frozen for much less than
	// allowed.
	negligibleDivisor = 20
	// freezeTimeout is how long freezing the VM may take.
	freezeTimeout = 10 * time.Second
)

var (
	// ErrNotConverging says that the guest dirties memory faster than the connection carries it.
	ErrNotConverging = errors.New("the guest writes memory faster than the link to the destination carries it; allow a longer downtime, or migrate it when it has less to do")
	// ErrInDoubt says that the connection broke after "go": only the destination knows whether the
	// VM runs there. Ask resolves it.
	ErrInDoubt = errors.New("the line broke when the other node was about to take the VM")
)

// Check runs the destination's precheck, and sends nothing else.
func Check(c io.ReadWriter, h Hello) error {
	h.Check = true
	_, err := handshake(newStream(c), h)
	return err
}

// handshake sends Hello and returns the destination's name.
func handshake(l *stream, h Hello) (target string, err error) {
	h.Version = Version
	if err := l.sendJSON(kindHello, h); err != nil {
		return "", err
	}
	a, err := l.expectOK()
	if err == nil && h.SharedImages && !a.SharedImages {
		err = PrecheckError{"the other node's version of Ringo would lose writes to the VM's qcow2 image on a LUN; update that node first, or shut the VM down"}
	}
	return a.Node, err
}

// expectOK reads an answer, and returns a refusal as an error.
func (l *stream) expectOK() (a answer, err error) {
	if err := l.expect(kindAnswer, &a); err != nil {
		return a, err
	}
	if len(a.Obstacles) > 0 {
		return a, PrecheckError(a.Obstacles)
	}
	return a, nil
}

// Send migrates a VM. If it returns nil, the VM runs on the destination and must not run here any
// more. After ErrInDoubt it stays frozen until Ask has said where it runs. After any other error it
// still belongs to the source.
func Send(ctx context.Context, c io.ReadWriter, h Hello, vm Outgoing, o Options) error {
	l := newStream(c)
	l.progress = func(sent uint64) {
		if o.Progress != nil {
			o.Progress(sent, max(sent, vm.Size()))
		}
	}
	target, err := handshake(l, h)
	if err != nil {
		return err
	}
	if err := precopy(ctx, l, vm, &o); err != nil {
		return err
	}
	if o.BeforeFreeze != nil {
		if err := o.BeforeFreeze(target); err != nil {
			return err
		}
	}
	frozen, cancel := context.WithTimeout(ctx, freezeTimeout)
	defer cancel()
	frozenAt := time.Now()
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
		_, err = l.expectOK()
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
		if err := l.commitByCluster(ctx, run, o.Commit); err != nil {
			return err
		}
		if o.ReportDowntime != nil {
			o.ReportDowntime(time.Since(frozenAt))
		}
		return nil
	}
	if err := l.sendNow(kindGo, []byte{run}); err != nil {
		return fmt.Errorf("%w: %w", ErrInDoubt, err)
	}
	switch _, err := l.expectOK(); {
	case err == nil:
		if o.ReportDowntime != nil {
			o.ReportDowntime(time.Since(frozenAt))
		}
		return nil
	case errors.As(err, new(PrecheckError)):
		return err // the destination has discarded the VM
	default:
		return fmt.Errorf("%w: %w", ErrInDoubt, err)
	}
}

// commitByCluster sends "hold", and has the cluster log commit or abort.
func (l *stream) commitByCluster(ctx context.Context, run byte, commit func(context.Context, error) error) error {
	err := l.sendNow(kindHold, []byte{run})
	if err == nil {
		_, err = l.expectOK()
	}
	return commit(ctx, err)
}

// precopy sends rounds until the next one fits into the downtime and they no longer shrink. A guest
// that dirties memory as fast as it is sent is throttled.
func precopy(ctx context.Context, l *stream, vm Outgoing, o *Options) error {
	limit := o.Downtime
	if limit == 0 {
		limit = DefaultDowntime
	}
	speed, last := uint32(100), time.Duration(0)
	l.throttle = &throttle{ctx: ctx, limit: o.Limit}
	defer func() { l.throttle = nil }()
	for round := range maxRounds {
		begun, rested := time.Now(), l.throttle.slept
		_, err := vm.Copy(l)
		if err == nil {
			err = l.sendNow(kindRound)
		}
		if err == nil {
			err = l.awaitRoundAck()
		}
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return err
		}
		// The data dirtied during this round takes at most about as long, and has no bandwidth
		// limit.
		took := time.Since(begun) - (l.throttle.slept - rested)
		shrinks := took <= last*(100-minShrink)/100
		if round == 1 && took > limit && o.Downtime == 0 { // no throttling shortens the round trip
			roundTrip, err := l.roundTrip()
			if err != nil {
				return err
			}
			limit += roundTrip
		}
		if round > 0 && took <= limit && (!shrinks || took <= limit/negligibleDivisor) {
			return nil
		}
		if round > 1 && took > limit && !shrinks && speed > 1 {
			speed /= 2
			if err := vm.Slow(speed); err != nil {
				return err
			}
		}
		last = took
	}
	return ErrNotConverging
}

// roundTrip times an empty round.
func (l *stream) roundTrip() (time.Duration, error) {
	begun, rested := time.Now(), l.throttle.slept
	err := l.sendNow(kindRound)
	if err == nil {
		err = l.awaitRoundAck()
	}
	return time.Since(begun) - (l.throttle.slept - rested), err
}

// awaitRoundAck waits until the destination has processed a round.
func (l *stream) awaitRoundAck() error {
	k, _, err := l.receive(nil)
	if err == nil && k != kindRound {
		err = fmt.Errorf("%w: %q in the place of the end of a round", ErrProtocol, k)
	}
	return err
}

// Ask resolves an in-doubt migration by asking the destination. It fails if another node answers.
func Ask(c io.ReadWriter, id, target string) (runs bool, err error) {
	a, err := query(c, kindAsk, id, target)
	return a.Runs, err
}

// Forget tells the destination of a committed migration that the source has cleaned up and will not
// ask again.
func Forget(c io.ReadWriter, id, target string) error {
	_, err := query(c, kindForget, id, target)
	return err
}

func query(c io.ReadWriter, k kind, id, target string) (answer, error) {
	l := newStream(c)
	if err := l.sendJSON(k, question{id, target}); err != nil {
		return answer{}, err
	}
	return l.expectOK()
}

// Memory implements hv.Content.
func (l *stream) Memory(at memory.GPA, p []byte) error {
	return l.sendContent(kindMemory, encodeUint(uint64(at), 8), p)
}

// ZeroMemory implements hv.Content.
func (l *stream) ZeroMemory(at memory.GPA, n uint64) error {
	return l.send(kindZeroMemory, encodeUint(uint64(at), 8), encodeUint(n, 8))
}

// Disk implements hv.Content.
func (l *stream) Disk(i int, at uint64, p []byte) error {
	return l.sendContent(kindDisk, append(encodeUint(uint64(i), 4), encodeUint(at, 8)...), p)
}

// ZeroDisk implements hv.Content. Zeroes count as progress, since Outgoing.Size has them too.
func (l *stream) ZeroDisk(i int, at, n uint64) error {
	l.advance(n)
	if err := l.send(kindZeroDisk, encodeUint(uint64(i), 4), encodeUint(at, 8), encodeUint(n, 8)); err != nil {
		return err
	}
	// Gigabytes of zeroes are read before their messages fill the buffer, and the destination gives
	// up on a silent source.
	if time.Since(l.flushed) < flushInterval {
		return nil
	}
	l.flushed = time.Now()
	return l.w.Flush()
}
