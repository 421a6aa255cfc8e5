package console

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"ringo/api/advice"
	"ringo/internal/panics"
	"ringo/node/errdefs"
	"ringo/node/log"
)

const (
	// cancelTimeout is how long a command may take to end after Ctrl-C, before it is left to run in
	// the background.
	cancelTimeout = 100 * time.Millisecond
	// maxBackground limits the number of such commands.
	maxBackground = 16
)

// job is a command that runs on its own goroutine.
type job struct {
	line   string
	cancel context.CancelFunc
	long   bool             // a slow command: show the log meanwhile
	attach bool             // what is typed after it is for a guest
	late   <-chan time.Time // fires when it has not heeded Ctrl-C
}

// finished is the outcome of a job.
type finished struct {
	job *job
	result
	err error
}

// start runs the command of a line.
func (k *Console) start(ctx context.Context, words []string) {
	if len(words) == 0 {
		k.prompt()
		return
	}
	k.used = true
	attach := words[0] == "attach"
	if attach {
		k.strays.last = time.Now()
	}
	c, args, err := find(asked(words))
	if err == nil {
		err = c.check(args)
	}
	if err == nil && k.left == maxBackground {
		err = errors.New("too many commands still run that were left; wait for one of them")
	}
	if err != nil {
		k.out.text(err.Error() + "\n")
		k.promptAfterGuest()
		return
	}
	if _, answered := secretOf(ctx); c.question != "" && !answered {
		k.secret = &secretLine{question: c.question, words: words}
		k.prompt()
		return
	}
	k.out.text(c.note)
	ctx, cancel := context.WithCancel(ctx)
	j := &job{line: strings.Join(words, " "), cancel: cancel, long: c.note != "", attach: attach}
	k.job = j
	panics.Go(func() {
		var r result
		err := panics.Catch(func() (err error) {
			vm := k.vmOf(c, args)
			r, err = c.call(ctx, k, args)
			k.audit(c, args, vm, err)
			return err
		})
		k.done <- finished{j, r, err}
	})
}

// late fires when the running command has exceeded cancelTimeout.
func (k *Console) late() <-chan time.Time {
	if k.job == nil {
		return nil
	}
	return k.job.late
}

// cancelJob asks the command to end.
func (k *Console) cancelJob() {
	k.ahead = nil
	k.job.cancel()
	if k.job.late == nil {
		k.job.late = time.After(cancelTimeout)
	}
}

// backgroundJob returns to the prompt while the command keeps running.
func (k *Console) backgroundJob() {
	k.out.text(fmt.Sprintf("%s cannot be interrupted and goes on; the log will tell how it ends\n", k.job.line))
	k.job = nil
	k.left++
	k.prompt()
	k.attachFirst()
}

// finish shows a command's result. Input typed meanwhile is handled next.
func (k *Console) finish(f finished) {
	f.job.cancel()
	if f.job != k.job {
		k.left--
		k.logResult(f)
		return
	}
	k.job = nil
	if f.job.attach {
		k.strays.last = time.Now()
	}
	if f.err != nil {
		k.out.text(withAdvice(f.err) + "\n")
	}
	k.out.text(f.text)
	if f.over {
		k.over = true
		return
	}
	k.out.text(k.news(log.LevelInfo))
	if f.attach != nil {
		k.attach(f.attach, f.from)
		return
	}
	k.promptAfterGuest()
}

// logResult logs the result of a background command.
func (k *Console) logResult(f finished) {
	if f.err != nil {
		k.cfg.Node.Log.Errorf("console: %s: %v%s", f.job.line, f.err, errdefs.OtherVMs(f.err))
		return
	}
	k.cfg.Node.Log.Infof("console: %s: done", f.job.line)
}

// withAdvice returns the text of an error, and its advice on a second line. The console's user sees all VMs.
func withAdvice(err error) string {
	text := err.Error() + errdefs.OtherVMs(err)
	if do := advice.Find(err); do != "" {
		return text + "\n" + do
	}
	return text
}
