package console

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"ringo/control"
	"ringo/frontend/tty"
	"ringo/internal/wait"
	"ringo/node"
	"ringo/node/log"
	"ringo/node/vm"
)

// defaultEscape is Ctrl-].
const defaultEscape = 0x1D

// Config says what a console serves.
type Config struct {
	In   io.Reader // keys, as a raw terminal sends them
	Out  io.Writer // the terminal
	Node *node.Node
	// Control returns the operations, which are shared with the API and other consoles; nil makes them. A console
	// asks for each command, because the node replaces them when it gets its keys.
	Control func() *control.Local
	// Banner is shown first. Its lines end with \n.
	Banner string
	// Attach attaches to the first autostarted VM as soon as it runs. A user who is busy at the
	// prompt keeps it, and is told how to attach.
	Attach bool
	// Escape is the control character that leads from a guest to the prompt;
	// 0 means Ctrl-].
	Escape byte

	leave bool   // a Gate takes over after "logout"
	user  string // who has logged in there
}

// Console serves one terminal.
type Console struct {
	cfg     Config
	out     screen
	answers answers
	strays  strays
	editor  editor
	secret  *secretLine      // nil unless a secret is being typed
	seen    uint64           // number of the first log entry that was not looked at
	recent  int              // lines of the log that were shown since the last rest
	rest    <-chan time.Time // new log lines are held back until it fires

	view    *view  // nil at the prompt
	waiting *vm.VM // to attach to once it has started
	used    bool   // the user has entered a command
	cr      bool   // the last key was Return: a line feed after it belongs to it
	ahead   []byte // typed while a command ran or its output was shown

	job  *job // the command that runs, or nil
	over bool // its user has logged out
	left int  // commands that still run in the background
	done chan finished
}

// New makes a console.
func New(c Config) *Console {
	c.Escape = cmp.Or(c.Escape, defaultEscape)
	if c.Control == nil {
		local := control.NewLocal(c.Node)
		c.Control = func() *control.Local { return local }
	}
	k := &Console{cfg: c, done: make(chan finished, maxBackground+1)}
	k.editor.complete = k.complete
	return k
}

// Run serves the terminal until ctx ends, In ends (which is no error), or Out fails. A pending read
// of In or write to Out is not interrupted; the data of that read is lost.
func (k *Console) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	e := events{changed: k.cfg.Node.VMs.Watch(), logged: k.cfg.Node.Log.Watch()}
	defer e.changed.Close()
	defer e.logged.Close()
	e.keys, e.broken = readKeys(ctx, k.cfg.In)
	k.out = newScreen(k.cfg.Out)
	defer k.out.close()
	k.begin()
	defer k.end()
	for k.out.err == nil {
		k.out.flush()
		if k.over && !k.out.busy() {
			return errLogout
		}
		if over, err := k.handleEvent(ctx, &e); over {
			return err
		}
	}
	return fmt.Errorf("console: %w", k.out.err)
}

// events are the external events that a console waits for.
type events struct {
	keys            <-chan []byte
	broken          <-chan error
	changed, logged *wait.Watch
}

// handleEvent waits for one event and handles it without blocking. A panic resets only the screen's
// state.
func (k *Console) handleEvent(ctx context.Context, e *events) (over bool, err error) {
	defer func() {
		if p := recover(); p != nil {
			k.panicked("screen", p)
			k.reset()
		}
	}()
	logged := e.logged.C
	if len(k.out.waiting) > 0 || k.rest != nil {
		logged = nil // it is shown once the terminal is free
	}
	select {
	case <-ctx.Done():
		return true, ctx.Err()
	case err := <-e.broken:
		return true, err
	case p := <-e.keys:
		k.input(ctx, p)
	case err := <-k.out.written:
		k.out.done(err)
	case <-e.changed.C:
		k.vmChanged()
	case <-logged:
		k.logChanged()
	case <-k.rest:
		k.rest = nil
	case <-k.strays.wait:
		k.promptAfterGuest()
	case <-k.due():
		k.resume(ctx)
	case <-k.late():
		k.backgroundJob()
	case f := <-k.done:
		k.finish(f)
	}
	return false, nil
}

// always is ready at any time.
var always = func() <-chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// due fires when the terminal is free and output or buffered keys are pending.
func (k *Console) due() <-chan struct{} {
	switch {
	case k.out.busy():
		return nil
	case k.view != nil:
		return k.view.ready()
	case k.job == nil && len(k.ahead) > 0:
		return always
	}
	return nil
}

// resume processes the next piece of pending output or input.
func (k *Console) resume(ctx context.Context) {
	if k.view != nil {
		k.pump(k.view)
		return
	}
	b := k.ahead[0]
	k.ahead = k.ahead[1:]
	k.promptInput(ctx, b)
}

// begin shows the banner, what the log has so far and the prompt.
func (k *Console) begin() {
	k.out.text(k.cfg.Banner)
	k.out.text(k.news(log.LevelInfo))
	k.prompt()
	if k.cfg.Attach {
		k.waiting = k.cfg.Node.VMs.First()
		k.vmChanged()
	}
}

// end releases the console's resources.
func (k *Console) end() {
	if k.view != nil {
		k.view.watch.Close()
	}
	for k.job != nil {
		k.job.cancel()
		if f := <-k.done; f.job == k.job {
			k.job = nil
		}
	}
}

// panicked logs a panic in a part of the console.
func (k *Console) panicked(part string, p any) {
	k.cfg.Node.Log.Panic("console: "+part, p)
}

// reset returns to the prompt from any state.
func (k *Console) reset() {
	if k.view != nil {
		k.view.watch.Close()
	}
	k.view, k.ahead = nil, nil
	k.editor = editor{complete: k.complete}
	k.out.cut()
	k.out.raw(tty.RestoreFunctions)
	k.out.text("\nthe console failed inside Ringo; see log\n")
	if k.job == nil {
		k.promptAfterGuest()
	}
}

// prompt shows the line that is being typed, unless the keys are not Ringo's yet.
func (k *Console) prompt() {
	if k.strays.wait != nil {
		return
	}
	if k.secret != nil {
		k.out.raw("\r" + k.secret.question + eraseRight)
		return
	}
	k.editor.draw()
	k.out.raw(k.editor.flush())
}

// aside shows text above the prompt. A large burst is followed by a pause, so that an endless log
// leaves time to type.
func (k *Console) aside(text string) {
	if text == "" {
		return
	}
	k.recent += strings.Count(text, "\n")
	if k.recent >= maxBurst {
		k.recent, k.rest = 0, time.After(burstPause)
	}
	k.out.raw("\r" + eraseRight)
	k.out.text(text)
	k.prompt()
}

// bell signals a rejected key.
func (k *Console) bell() {
	if !k.out.busy() {
		k.out.raw(bell)
	}
}

// vmChanged handles a change of a VM's state.
func (k *Console) vmChanged() {
	k.attachFirst()
	if k.view != nil {
		k.checkView()
	}
}

// logChanged shows new lines of the log, unless a guest has the screen.
func (k *Console) logChanged() {
	switch {
	case k.view != nil:
	case k.job != nil && k.job.long:
		k.out.text(k.news(log.LevelInfo))
	case k.job != nil: // its own result comes first
	default:
		k.aside(k.news(log.LevelInfo))
	}
}
