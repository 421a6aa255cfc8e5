package migrate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/hv"
	"ringo/memory"
)

// Version is the version of the protocol for a plain migration. A Hello that needs more has a higher one.
const Version = 3

// postCopyVersion is in the Hello of a migration that may use post-copy, so that a destination without
// it refuses before it prepares anything.
const postCopyVersion = 4

// manifestVersion is in a Hello whose Manifest must not be ignored.
const manifestVersion = 5

// Hello describes the VM to the destination.
type Hello struct {
	Version    int    `json:"version"`
	ID         string `json:"id"` // unique to this migration
	From       string `json:"from"`
	VM         string `json:"vm"`
	Definition string `json:"definition"` // as in ringo.yaml
	// Key is the VM's key in the cluster's log, if that is not its name.
	Key string `json:"key,omitempty"`
	// Machine describes the guest's CPU and clock (hv.MigrationSource.Machine).
	Machine []byte `json:"machine"`
	// Uptime is how long the VM has been on. Release 0.4 and earlier neither send nor read it.
	Uptime time.Duration `json:"uptime,omitempty"`
	// Disks says which disks come with the VM, by number, and their sizes.
	Disks map[int]uint64 `json:"disks,omitempty"`
	// Files are checksums of the files that the definition names.
	Files map[string]string `json:"files,omitempty"`
	// Media are fingerprints of the volumes, LUNs and files of shares in the CD drives, by drive.
	Media map[int]string `json:"media,omitempty"`
	// Epoch is the epoch in which the source owns an HA VM; 0 for a local VM.
	Epoch uint64 `json:"epoch,omitempty"`
	// SharedImages says that the VM writes to qcow2 images which both nodes reach, and that the
	// source flushes them once it is frozen. The destination must confirm that it reads their
	// tables only after that; earlier versions do neither.
	SharedImages bool `json:"sharedImages,omitempty"`
	// PostCopy says that the source may switch to post-copy.
	PostCopy bool `json:"postCopy,omitempty"`
	// Heartbeats says that the source takes heartbeats from a destination that waits for frames.
	Heartbeats bool `json:"heartbeats,omitempty"`
	// FanOut says that the source would like to send the rounds over several connections.
	FanOut bool `json:"fanOut,omitempty"`
	// FanOutHeartbeats says that it takes heartbeats on each of them. Without that, a destination that may
	// wait for frames allows only one.
	FanOutHeartbeats bool `json:"fanOutHeartbeats,omitempty"`
	// Stopped says that the VM is off, and stays so. Machine is empty.
	Stopped bool `json:"stopped,omitempty"`
	// Manifest is for the Host, and describes what comes with the VM. Earlier versions ignore it.
	Manifest json.RawMessage `json:"manifest,omitempty"`
	// Needs says, in words, what of the VM a destination that ignores Manifest would lose.
	Needs string `json:"needs,omitempty"`
	// Firewall names the firewall groups that the VM has by its tags. The destination must confirm that it checks them.
	Firewall []string `json:"firewall,omitempty"`
	// Secondary says that the VM stays on the source, which sends checkpoints.
	Secondary bool `json:"secondary,omitempty"`
	// Check asks for the precheck only.
	Check bool `json:"check,omitempty"`
}

// VMKey returns the VM's key in the cluster's log.
func (h *Hello) VMKey() string { return cmp.Or(h.Key, h.VM) }

// answer is the destination's reply to hello, state, go, ask and forget.
type answer struct {
	Node      string   `json:"node,omitempty"`      // its name, to hello
	Stateless bool     `json:"stateless,omitempty"` // see Host
	Obstacles []string `json:"obstacles,omitempty"`
	Runs      bool     `json:"runs,omitempty"`
	Forgotten bool     `json:"forgotten,omitempty"` // see ErrForgotten
	// SharedImages confirms Hello.SharedImages.
	SharedImages bool `json:"sharedImages,omitempty"`
	// PostCopy confirms Hello.PostCopy, and Heartbeats says that some may come.
	PostCopy   bool `json:"postCopy,omitempty"`
	Heartbeats bool `json:"heartbeats,omitempty"`
	// FanOut confirms Hello.FanOut.
	FanOut bool `json:"fanOut,omitempty"`
	// Manifest says that the destination knows Hello.Manifest.
	Manifest bool `json:"manifest,omitempty"`
	// Firewall confirms Hello.Firewall.
	Firewall bool `json:"firewall,omitempty"`
}

// question is about one migration, and names its destination: the address may belong to another
// node by now.
type question struct {
	ID   string `json:"id"`
	Node string `json:"node"`
	// Stateless is what the destination said in its answer to hello. It may have got a store since.
	Stateless bool `json:"stateless,omitempty"`
	// Urgent marks the channel of post-copy that is for the pages which the VM waits for.
	Urgent bool `json:"urgent,omitempty"`
	// Connection is the number of a connection that joins a fanOut.
	Connection int `json:"connection,omitempty"`
}

// PrecheckError lists all reasons why a VM cannot be migrated.
type PrecheckError []string

func (o PrecheckError) Error() string { return strings.Join(o, "; ") }

// PreCopier is a running VM whose memory and disks can be copied in rounds.
type PreCopier interface {
	// Size returns the most bytes that the first round copies.
	Size() uint64
	// CopyContext runs one round, and returns the number of bytes read.
	CopyContext(context.Context, hv.Content) (uint64, error)
	// Throttle limits the VM to the given percentage of its CPU time.
	Throttle(percent uint32) error
}

// Outgoing is a VM that can be sent. An hv.MigrationSource has all methods but the network's.
type Outgoing interface {
	PreCopier
	NetworkSource
	// StartPostCopy switches to post-copy.
	StartPostCopy() *hv.Remainder
	// Freeze pauses the VM for the last round.
	Freeze(context.Context) error
	// Ran reports whether the frozen VM was running before.
	Ran() bool
	// State returns the state of the frozen VM's vCPUs and devices.
	State() ([]byte, error)
}

// Options configures a migration.
type Options struct {
	// Downtime is how long the VM may be frozen. With 0 it is DefaultDowntime, to which the latency of
	// a long link is added.
	Downtime time.Duration
	// Limit is the bandwidth in bytes a second while the VM runs; 0 is unlimited. It does not apply
	// once the VM is frozen.
	Limit uint64
	// Share returns a further limit, which may change at any time; 0 is unlimited. Unlike Limit it also applies to
	// the disks of a stopped VM. It may be nil.
	Share func() uint64
	// Connections is how many may carry the rounds, unless there is a limit at the beginning. Dial opens the further ones.
	Connections int
	Dial        func(context.Context) (io.ReadWriteCloser, error)
	// Parts go first, and have about PartBytes of data.
	Parts     []Part
	PartBytes uint64
	// PostCopy, if set, serves the memory of a guest that does not converge, after the switchover.
	PostCopy *PageServer
	// Progress is called now and then with the bytes sent and a lower bound of the total.
	Progress func(sent, total uint64)
	// ReportDowntime is called with the time for which the VM was frozen, once it runs on the
	// destination.
	ReportDowntime func(time.Duration)
	// BeforeFreeze is called right before the VM is frozen. From then
	// on the VM must not be started here until Ask has said that it does not run there, even if
	// this node restarts. An error aborts the migration.
	BeforeFreeze func(Target) error
	// Commit commits the migration of an HA VM in the cluster log. If why is set, the destination
	// may lack the VM's state, and it aborts instead. After an error the cluster resumes the VM
	// here. If it is nil, the destination commits.
	Commit func(ctx context.Context, why error) error
}

const (
	// DefaultDowntime is short enough that no network connection of the guest notices.
	DefaultDowntime = 100 * time.Millisecond
	// freezeTimeout is how long freezing the VM may take.
	freezeTimeout = 10 * time.Second
)

var (
	// ErrNotConverging says that the guest dirties memory faster than the connection carries it.
	ErrNotConverging = errcode.Conflict.New("the guest writes memory faster than the link to the destination carries it; allow a longer downtime, or migrate it when it has less to do", "")
	// ErrInDoubt says that the connection broke after "go": only the destination knows whether the
	// VM runs there. Ask resolves it.
	ErrInDoubt = errors.New("the connection broke just before the other node was to take over the VM")
	// ErrForgotten says that an in-doubt migration can never be resolved.
	ErrForgotten = errcode.Conflict.New("the destination has restarted without node.state, and does not know whether the VM has run there", "")
)

// Check runs the destination's precheck, and sends nothing else.
func Check(c io.ReadWriter, h Hello) error {
	h.Check = true
	_, err := handshake(newStream(c), h)
	return err
}

// handshake sends Hello and returns the destination's answer.
func handshake(l *stream, h Hello) (answer, error) {
	h.Version, h.Heartbeats = h.version(), true
	if err := l.sendJSON(kindHello, h); err != nil {
		return answer{}, err
	}
	a, err := l.expectOK()
	if h.Needs != "" && !a.Manifest && errors.As(err, new(PrecheckError)) {
		return a, PrecheckError{"the other node's version of Ringo cannot receive " + h.Needs + "; update that node first"}
	}
	if h.PostCopy && !a.PostCopy && errors.As(err, new(PrecheckError)) {
		return a, PrecheckError{"the other node's version of Ringo has no post-copy migration; update that node first, or migrate without post-copy"}
	}
	if err == nil && len(h.Firewall) > 0 && !a.Firewall {
		err = PrecheckError{"the other node's version of Ringo has no firewall, and the VM has the firewall group " + strings.Join(h.Firewall, ", ") + "; update that node first"}
	}
	if err == nil && h.SharedImages && !a.SharedImages {
		err = PrecheckError{"the other node's version of Ringo would lose writes to the VM's qcow2 image on a LUN; update that node first, or shut the VM down"}
	}
	return a, err
}

func (h *Hello) version() int {
	if h.Secondary {
		return secondaryVersion
	}
	if h.Needs != "" {
		return manifestVersion
	}
	if h.PostCopy {
		return postCopyVersion
	}
	return Version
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
// still belongs to the source. After a switch to post-copy the destination needs the VM's memory
// until PageServer.Wait returns.
func Send(ctx context.Context, c io.ReadWriter, h Hello, vm Outgoing, o Options) error {
	l := newStream(c)
	size := vm.Size
	l.progress = func(sent uint64) {
		if o.Progress != nil {
			o.Progress(sent, max(sent, o.PartBytes+size()))
		}
	}
	h.PostCopy, h.FanOut = o.PostCopy != nil, o.Connections > 1 && newThrottle(ctx, &o).limit() == 0
	h.FanOutHeartbeats = h.FanOut
	a, err := handshake(l, h)
	if err == nil {
		a, err = sendParts(ctx, l, a, &o)
	}
	if err != nil {
		return err
	}
	if a.Heartbeats {
		defer l.listen(c)()
	}
	if a.FanOut && h.FanOut {
		f := openFanOut(ctx, l, vm, &o, question{ID: h.ID, Node: a.Node})
		f.first, _ = c.(io.Closer)
		defer f.close()
		defer context.AfterFunc(ctx, f.close)()
		vm = f
	}
	var postpone func() error
	if h.PostCopy {
		postpone = func() error { return o.PostCopy.start(ctx, vm.StartPostCopy(), question{ID: h.ID, Node: a.Node}) }
	}
	if h.Stopped { // its only round is the last one, for which no guest waits
		l.throttle = newThrottle(ctx, &Options{Share: o.Share})
	} else if err := precopy(ctx, l, vm, &o, postpone); err != nil {
		return err
	}
	if o.BeforeFreeze != nil {
		if err := o.BeforeFreeze(Target{a.Node, a.Stateless}); err != nil {
			return err
		}
	}
	frozenAt := time.Now()
	if err := stopAndCopy(ctx, l, vm, &o); err != nil {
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

// stopAndCopy freezes the VM, and sends the last round and its state.
func stopAndCopy(ctx context.Context, l *stream, vm Outgoing, o *Options) error {
	frozen, cancel := context.WithTimeout(ctx, freezeTimeout)
	defer cancel()
	if err := vm.Freeze(frozen); err != nil {
		return err
	}
	if l.listener != nil {
		l.listener.deadline.Store(new(time.Now().Add(max(freezeTimeout, o.Downtime))))
	}
	l.compressor.beginRound()
	_, err := vm.CopyContext(ctx, l)
	if err == nil && o.PostCopy.Remainder() != nil {
		err = o.PostCopy.announce(l, o.Progress)
	}
	if err == nil {
		err = sendNetwork(l, vm)
	}
	var state []byte
	if err == nil {
		state, err = vm.State()
	}
	if err == nil {
		err = l.sendNow(kindState, state)
	}
	if err == nil {
		_, err = l.expectOK()
	}
	switch {
	case l.listener != nil && l.listener.starved.Load():
		return errStarved
	case err != nil:
		return err
	}
	return ctx.Err() // the last moment to cancel it
}

// commitByCluster sends "hold", and has the cluster log commit or abort.
func (l *stream) commitByCluster(ctx context.Context, run byte, commit func(context.Context, error) error) error {
	err := l.sendNow(kindHold, []byte{run})
	if err == nil {
		_, err = l.expectOK()
	}
	return commit(ctx, err)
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
	return l.flushIfDue()
}
