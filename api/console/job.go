package console

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"ringo/node/log"
)

const (
	// patience is how long a command may take to heed Ctrl-C before it is left
	// to itself.
	patience = 100 * time.Millisecond
	// maxLeft bounds the commands that were left so.
	maxLeft = 16
)

// job is a command that runs beside the screen.
type job struct {
	line   string
	cancel context.CancelFunc
	long   bool             // it takes its time: show the log meanwhile
	attach bool             // what is typed after it is for a guest
	late   <-chan time.Time // fires when it has not heeded Ctrl-C
}

// finished is how a command ended.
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
	if err == nil && k.left == maxLeft {
		err = errors.New("too many commands still run that were left; wait for one of them")
	}
	if err != nil {
		k.out.text(err.Error() + "\n")
		k.promptAfterGuest()
		return
	}
	k.out.text(c.note)
	ctx, cancel := context.WithCancel(ctx)
	j := &job{line: strings.Join(words, " "), cancel: cancel, long: c.note != "", attach: attach}
	k.job = j
	go func() {
		r, err := c.call(ctx, k, args)
		k.done <- finished{j, r, err}
	}()
}

// late fires when the command that runs is to be left.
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
		k.job.late = time.After(patience)
	}
}

// leaveJob gives the prompt back though the command goes on.
func (k *Console) leaveJob() {
	k.out.text(fmt.Sprintf("%s cannot be interrupted and goes on; the log will tell how it ends\n", k.job.line))
	k.job = nil
	k.left++
	k.prompt()
	k.attachFirst()
}

// finish shows what a command has given. What was typed meanwhile comes next.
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
		k.out.text(f.err.Error() + "\n")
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

// logResult tells of a command that was left.
func (k *Console) logResult(f finished) {
	if f.err != nil {
		k.cfg.Node.Log.Errorf("console: %s: %v", f.job.line, f.err)
		return
	}
	k.cfg.Node.Log.Infof("console: %s: done", f.job.line)
}
