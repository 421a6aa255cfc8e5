package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/internal/limits"
)

const (
	barWidth = 30
	// maxTaskLine keeps a line within a narrow terminal, where a carriage return would not reach its beginning.
	maxTaskLine = 66
	// drawTime is how often a bar is drawn at most.
	drawTime = 100 * time.Millisecond
)

// Progress draws a progress bar on a terminal. It prints nothing to a file or a
// pipe.
type Progress struct {
	out         io.Writer
	what, step  string
	stepBegan   time.Time // or the phase; the speed is counted from then
	begun, last time.Time
	done        uint64
	ResumedAt   uint64 // what an earlier run has done
}

func NewProgress(out io.Writer, what string) *Progress {
	p := &Progress{what: OneLine(what), begun: time.Now(), stepBegan: time.Now()}
	if IsTerminal(out) {
		p.out = controlWriter(TextOnly(out).(textWriter))
	}
	return p
}

// controlWriter is a textWriter that lets ringoctl's own control sequences pass.
type controlWriter textWriter

func (w controlWriter) Write(p []byte) (int, error) { return w.waiting.write(w.raw, p) }

// ShowTask draws a task's progress. Of one that has no total, it draws the step and the time, after a second.
func (p *Progress) ShowTask(t v1.Task) {
	if step := OneLine(t.Step); step != p.step {
		p.step = step
		p.done = 0
		p.stepBegan = time.Now()
	}
	if t.Total > 0 && t.Unit == "" {
		p.Show(t.Done, t.Total)
		return
	}
	now := time.Now()
	if p.out == nil || now.Sub(p.begun) < patience {
		return
	}
	p.last = now
	line := p.title()
	if t.Total > 0 {
		line += fmt.Sprintf(", %d of %d", t.Done, t.Total)
	}
	fmt.Fprintf(p.out, "\r%s, %v \x1b[K", limits.Cut(line, maxTaskLine), now.Sub(p.begun).Round(time.Second))
}

func (p *Progress) title() string {
	if p.step == "" {
		return p.what
	}
	return p.what + ": " + p.step
}

// Show draws how much is done.
func (p *Progress) Show(done, total uint64) {
	now := time.Now()
	if done < p.done { // a second phase, such as the conversion after an upload
		p.stepBegan, p.ResumedAt = now, 0
	}
	p.done = done
	if p.out == nil || total == 0 || done < total && now.Sub(p.last) < drawTime {
		return
	}
	p.last = now
	part := float64(min(done, total)) / float64(total)
	filled := int(part * barWidth)
	speed := float64(done-min(done, p.ResumedAt)) / max(now.Sub(p.stepBegan).Seconds(), 0.001)
	fmt.Fprintf(p.out, "\r%s [%s%s] %3.0f%%  %s of %s, %s/s%s \x1b[K", limits.Cut(p.title(), maxTaskLine),
		strings.Repeat("=", filled), strings.Repeat(" ", barWidth-filled), 100*part, Size(done), Size(total), Size(speed), TimeLeft(done, total, speed))
}

// Count is like Show, and also takes a total of 0 for one that is not known.
func (p *Progress) Count(done, total uint64) {
	if total != 0 {
		p.Show(done, total)
		return
	}
	now := time.Now()
	if p.out == nil || now.Sub(p.last) < drawTime {
		return
	}
	p.last = now
	speed := float64(done) / max(now.Sub(p.begun).Seconds(), 0.001)
	fmt.Fprintf(p.out, "\r%s  %s, %s/s \x1b[K", p.what, Size(done), Size(speed))
}

// TimeLeft returns an estimate of the remaining time for the progress bar. It
// returns "" if that time is unknown or under a second.
func TimeLeft(done, total uint64, speed float64) string {
	if speed == 0 || done == 0 || done >= total {
		return ""
	}
	d := time.Duration(float64(total-done) / speed * float64(time.Second)).Round(time.Second)
	if d < time.Second {
		return ""
	}
	return fmt.Sprintf(", %v left", d)
}

// End finishes the bar's line.
func (p *Progress) End() {
	if p.out != nil && !p.last.IsZero() {
		fmt.Fprintln(p.out)
	}
}

// Follow shows a task's progress until it ends. Ctrl-C cancels it.
func Follow(cmd *cobra.Command, c *client.Client, task *v1.Task) error {
	p := NewProgress(cmd.ErrOrStderr(), task.What)
	err := c.Watch(cmd.Context(), task.ID, p.ShowTask)
	p.End()
	if cmd.Context().Err() != nil {
		err = errors.Join(err, c.Tasks().Cancel(context.WithoutCancel(cmd.Context()), task.ID))
	}
	return err
}

// FollowResult follows a task until it ends, and then prints its result, even
// if the task has failed.
func FollowResult(cmd *cobra.Command, c *client.Client, task *v1.Task) error {
	err := Follow(cmd, c, task)
	ended, unread := c.Tasks().Get(cmd.Context(), task.ID)
	for line := range strings.Lines(ended.Result) {
		fmt.Fprintln(cmd.OutOrStdout(), OneLine(strings.TrimSuffix(line, "\n")))
	}
	return cmp.Or(err, unread)
}

// Await returns a function that takes the results of a request that starts a
// task, and follows that task.
func Await(cmd *cobra.Command, c *client.Client) func(v1.Task, error) error {
	return func(task v1.Task, err error) error {
		if err != nil {
			return err
		}
		return Follow(cmd, c, &task)
	}
}

// FollowStarted is like Await, but also prints the task's result.
func FollowStarted(cmd *cobra.Command, c *client.Client) func(v1.Task, error) error {
	return func(task v1.Task, err error) error {
		if err != nil {
			return err
		}
		return FollowResult(cmd, c, &task)
	}
}
