package console

import (
	"fmt"
	"strings"
	"time"

	"ringo/frontend/tty"
	"ringo/hv"
	"ringo/internal/wait"
	"ringo/node/log"
	"ringo/node/vm"
)

// view is the console of the VM that the screen shows.
type view struct {
	vm    *vm.VM
	watch *wait.Watch
	at    uint64 // position in its output
	old   uint64 // output before this position is old: see tty.Filter
	ends  uint64 // how many of its stops were reported, or are in notice
	// notice is printed when the output reaches its position.
	notice *notice
	nobody bool // the VM was off from the start: keys are Ringo's
	filter tty.Filter
	inLine bool // the guest's output has left the cursor in a line
}

// notice is a line of Ringo's in a guest's output.
type notice struct {
	at   uint64 // position in the output
	text string
	last bool // the VM is gone: the prompt comes next
}

// ready fires when there is something to show.
func (w *view) ready() <-chan struct{} {
	if w.notice != nil || w.at != w.vm.Terminal().End() {
		return always
	}
	return w.watch.C
}

// attach shows a VM's console: its output from a position on, the greeting, then the guest's
// current line and all further output. For a stopped VM it shows the scrollback and then the
// prompt.
func (k *Console) attach(v *vm.VM, from uint64) {
	t, s := v.Terminal(), v.Status()
	w := &view{vm: v, watch: t.Watch(), at: from, old: t.End(), ends: s.Ends}
	if gone(s) {
		w.nobody = true
		w.notice = &notice{at: w.old, last: true, text: fmt.Sprintf("[%s %s; vm start %s starts it]\n", v.Name(), absence(s), v.Name())}
	} else {
		k.waiting = nil // the user has chosen a guest
		w.notice = &notice{at: t.Line(), text: k.greeting(v, s)}
	}
	k.view = w
	k.guestAhead()
}

// attachAtBoot is attach for a VM that was just started: the greeting precedes all of its output.
func (k *Console) attachAtBoot(v *vm.VM) {
	k.attach(v, v.Terminal().Tail(attachLines))
	if w := k.view; !w.nobody {
		w.notice.at = w.at
	}
}

// attachFirst attaches to the VM that Config.Attach waits for, once it has started and the prompt
// is idle. A bare Return during boot does not prevent that; a command or a partly typed line does.
func (k *Console) attachFirst() {
	v := k.waiting
	if v == nil || k.view != nil || k.job != nil || k.strays.wait != nil || v.Status().Starts == 0 {
		return
	}
	k.waiting = nil
	if k.used || len(k.editor.line) > 0 || len(k.ahead) > 0 {
		k.aside(fmt.Sprintf("[%s has started; attach %s shows its console]\n", v.Name(), v.Name()))
		return
	}
	k.out.raw("\r" + eraseRight)
	k.attachAtBoot(v)
}

// gone reports whether a VM is stopped and will not restart.
func gone(s vm.Status) bool { return !isOn(s) && s.RestartAt.IsZero() }

// greeting names the attached VM.
func (k *Console) greeting(v *vm.VM, s vm.Status) string {
	return fmt.Sprintf("[attached to %s%s; %s returns to Ringo]\n", v.Name(), condition(s), k.escapeName())
}

// condition returns why an attached VM may be silent.
func condition(s vm.Status) string {
	switch {
	case !s.RestartAt.IsZero():
		return ", which starts again in " + seconds(time.Until(s.RestartAt))
	case s.State == hv.StatePaused:
		return ", which is paused"
	}
	return ""
}

// absence explains why a VM cannot be attached to.
func absence(s vm.Status) string {
	switch s.State {
	case hv.StateCreated:
		return "has not been started yet"
	case hv.StateCrashed:
		return "has crashed: " + s.Reason.String()
	}
	return "is off: " + s.Reason.String()
}

// pump shows the next chunk of the VM's output, or the notice that follows it.
func (k *Console) pump(w *view) {
	until := w.vm.Terminal().End()
	if w.notice != nil {
		until = min(until, w.notice.at)
	}
	switch {
	case w.at < until:
		k.output(w, until-w.at)
	case w.notice != nil:
		k.tell(w)
	}
}

// output shows up to n bytes of output.
func (k *Console) output(w *view, n uint64) {
	old := w.at < w.old
	if old {
		n = min(n, w.old-w.at)
	}
	var p [pieceSize]byte
	got, first := w.vm.Terminal().Read(p[:min(n, pieceSize)], w.at)
	if lost := first - w.at; lost > 0 {
		w.filter.Cut()
		k.out.raw(tty.Abort)
		k.out.text(fmt.Sprintf("\n[%d bytes of output are lost]\n", lost))
	}
	w.at = first + uint64(got)
	if shown := w.filter.Pass(p[:got], old); len(shown) > 0 {
		k.out.raw(string(shown))
		w.inLine = shown[len(shown)-1] != '\n'
	}
}

// tell shows the notice, on a line of its own.
func (k *Console) tell(w *view) {
	n := w.notice
	w.notice = nil
	k.out.raw(w.filter.Restore())
	if w.inLine {
		k.out.text("\n")
	}
	k.out.text(n.text)
	w.inLine = false
	if n.last {
		k.leave()
		return
	}
	k.checkView()
}

// checkView detects that the attached VM has stopped, which is reported after all of its output.
func (k *Console) checkView() {
	w := k.view
	s := w.vm.Status()
	if s.Ends == w.ends || w.notice != nil {
		return
	}
	w.ends = s.Ends
	w.notice = &notice{
		at: w.vm.Terminal().End(), last: gone(s),
		text: fmt.Sprintf("[%s: %s]\n", w.vm.Name(), ending(s)),
	}
	if w.notice.last {
		w.old = w.notice.at // no guest is left to read the terminal's replies
	}
}

// ending returns how a VM stopped, and whether it restarts.
func ending(s vm.Status) string {
	text := s.Reason.String()
	switch {
	case s.Reason.Cause == hv.CausePowerOff:
		text = "the guest has powered off"
	case s.Reason.Cause.Crash():
		text = "crashed: " + text
	}
	if !s.RestartAt.IsZero() {
		text += "; starts again in " + seconds(time.Until(s.RestartAt))
	}
	return text
}

// detach goes back to the prompt at once, whatever is still to be shown.
func (k *Console) detach() {
	w := k.view
	k.strays.last = time.Time{} // the escape key ends input for the guest
	k.out.cut()
	k.out.raw(w.filter.Restore())
	k.out.text(fmt.Sprintf("\n[left %s; attach %s returns to it]\n", w.vm.Name(), w.vm.Name()))
	k.leave()
}

// leave returns to the prompt.
func (k *Console) leave() {
	k.view.watch.Close()
	k.view = nil
	k.out.text(k.news(log.LevelWarn))
	k.promptAfterGuest()
}

// escapeName is the escape key as a keyboard names it.
func (k *Console) escapeName() string {
	const caret = 0x40 // from a control character to its key
	return "Ctrl-" + strings.ToUpper(string(rune(k.cfg.Escape^caret)))
}
