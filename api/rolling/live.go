package rolling

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/internal/plural"
	"ringo/internal/wait"
)

const (
	// busyTime is how long a live update waits for the tasks of a node, before it drains that node instead.
	busyTime = 5 * time.Minute
	// liveAskTime limits a look at a node that restarts live, since its connections end silently.
	liveAskTime = 2 * time.Second
	// liveSilence is how long such a node may give no answer.
	liveSilence = 5 * time.Minute
	// noticeableWait is by how many seconds the VMs' disks must outlast the pause to be mentioned.
	noticeableWait = 0.5
)

// LiveNode is a Node that may be able to restart under its running VMs.
type LiveNode interface {
	Node
	CheckLive(ctx context.Context) (v1.LiveCheck, error)
	RestartLive(ctx context.Context, version string) (v1.Task, error)
	Task(ctx context.Context, id string) (v1.Task, error)
}

// LiveStep returns the text of the step in which a node, having received the image, restarts live.
func LiveStep(name string) string { return name + ": restarts live" }

// GoesLive reports whether a node is to restart live. It waits for obstacles that pass, and reports those that stay.
func (p *Plan) GoesLive(ctx context.Context, name string, check func(context.Context) (v1.LiveCheck, error)) (bool, error) {
	lasting := func(o v1.LiveObstacle) bool { return o.Kind != v1.ObstacleBusy }
	for end, told := time.Now().Add(busyTime), false; p.Live; told = true {
		found, err := Within(ctx, CallTimeout, check)
		switch {
		case v1.CodeOf(err) == errcode.NoRoute:
			p.report(name + ": cannot restart live: its release is older than 0.5")
			return false, nil
		case err != nil || len(found.Obstacles) == 0:
			return err == nil, err
		case slices.ContainsFunc(found.Obstacles, lasting) || time.Now().After(end):
			p.report(name + ": cannot restart live: " + describe(found.Obstacles))
			return false, ctx.Err()
		case !told:
			p.report(name + ": waits, since " + describe(found.Obstacles))
		}
		if !wait.Sleep(ctx, time.Second) {
			return false, ctx.Err()
		}
	}
	return false, nil
}

func describe(obstacles []v1.LiveObstacle) string {
	var texts []string
	for _, o := range obstacles {
		texts = append(texts, o.Text)
	}
	return strings.Join(texts, "; ")
}

// restart restarts a node that has the image: live, if that is planned and possible.
func (p *Plan) restart(ctx context.Context, name string, n Node, version string) error {
	if candidate, ok := n.(LiveNode); ok {
		live, err := p.GoesLive(ctx, name, candidate.CheckLive)
		if err != nil {
			return err
		}
		if live {
			p.report(LiveStep(name))
			t, err := Within(ctx, CallTimeout, func(ctx context.Context) (v1.Task, error) { return candidate.RestartLive(ctx, version) })
			if err == nil {
				_, err = AwaitLiveStart(ctx, candidate, version, t.ID)
			}
			return err
		}
	}
	p.report(RestartStep(name))
	_, err := Within(ctx, CallTimeout, func(ctx context.Context) (any, error) { return nil, n.Restart(ctx, version) })
	return err
}

// AwaitLiveStart returns a node once it has another version and no VM waits any more, or the error of the task that was
// to restart it.
func AwaitLiveStart(ctx context.Context, n LiveNode, version, task string) (v1.Node, error) {
	const pause = 200 * time.Millisecond
	for heard := time.Now(); wait.Sleep(ctx, pause); {
		now, err := Within(ctx, liveAskTime, n.Status)
		var t v1.Task
		if err == nil && now.Version == version {
			t, err = Within(ctx, liveAskTime, func(ctx context.Context) (v1.Task, error) { return n.Task(ctx, task) })
		}
		late := time.Since(heard) > liveSilence
		switch {
		case deniesAccess(err):
			return now, fmt.Errorf("the result of the restart is not known, since logins end with it: %w", err)
		case err != nil && late:
			return now, fmt.Errorf("the node does not answer after its restart: %w", err)
		case err != nil:
		case now.Version != version:
			if now.LiveStart == nil || now.LiveStart.Waiting == 0 || late {
				return now, nil
			}
		case t.Error != nil:
			return now, t.Error
		case t.State != v1.TaskRunning:
			return now, errors.New("the live restart was canceled")
		default:
			heard = time.Now()
		}
	}
	return v1.Node{}, ctx.Err()
}

func deniesAccess(err error) bool {
	var refusal *v1.Error
	return errors.As(err, &refusal) && (refusal.Status == http.StatusUnauthorized || refusal.Status == http.StatusForbidden)
}

// DescribeKept says how many VMs have continued, and how long they have waited.
func DescribeKept(s *v1.LiveStart) string {
	text := fmt.Sprintf("%s kept, with a pause of %.0f ms", plural.Of(s.Kept, "VM"), 1000*s.Pause)
	if s.DiskWait > s.Pause+noticeableWait {
		text += fmt.Sprintf("; the disks were back after %.1f s", s.DiskWait)
	}
	return text
}

// CheckKept fails unless all VMs have continued after a live restart. s is nil after any other.
func CheckKept(s *v1.LiveStart) error {
	if s == nil {
		return nil
	}
	var problems []string
	if s.Waiting > 0 {
		problems = append(problems, fmt.Sprintf("%d of its VMs still wait for their cluster or their disks", s.Waiting))
	}
	if len(s.Lost) > 0 {
		problems = append(problems, "not all its VMs continue: "+strings.Join(s.Lost, "; "))
	}
	if problems == nil {
		return nil
	}
	return errors.New(strings.Join(problems, ", and "))
}
