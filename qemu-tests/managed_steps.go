package qemutests

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/coder/websocket"

	"ringo/api/client"
	"ringo/api/rolling"
	v1 "ringo/api/v1"
	"ringo/internal/wait"
)

// Steps by the API that many cases take.

// guestDone is the last line of the tests' Linux.
var guestDone = regexp.MustCompile(`RINGO-GUEST-DONE failed=\d+\s`)

// FinishGuest types a line, on which the guest looks back at its way.
func (n *Managed) FinishGuest(ctx context.Context, vm string) error {
	if err := n.AwaitOutput(ctx, vm, `RINGO-STEP`); err != nil {
		return err
	}
	c, err := n.Console(ctx, vm, 0, false)
	if err != nil {
		return err
	}
	defer c.CloseNow()
	if err := c.Write(ctx, websocket.MessageBinary, []byte("\r")); err != nil {
		return err
	}
	return n.AwaitOutput(ctx, vm, `RINGO-GUEST-DONE failed=0`)
}

// AwaitOff waits until a VM has turned itself off.
func (n *Managed) AwaitOff(ctx context.Context, vm string) error {
	for {
		v, err := client.Get[v1.VM](ctx, n.Client, "/v1/vms/"+vm)
		if err != nil || v.State == v1.StateStopped {
			return err
		}
		select {
		case <-ctx.Done():
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// AwaitAPI waits until the node answers. Each attempt has a longer timeout than the last:
// QEMU's port forwarding leaves a connection unanswered for seconds if the node was not
// up when it was made, and for a minute if the node was reset since.
func (n *Managed) AwaitAPI(ctx context.Context) error {
	for timeout := time.Second; ; timeout += 250 * time.Millisecond {
		attempt, cancel := context.WithTimeout(ctx, timeout)
		_, err := client.Get[v1.Node](attempt, n.Client, "/v1/node")
		cancel()
		if err == nil || ctx.Err() != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// AwaitLog waits until the node's log has an entry that matches.
func (n *Managed) AwaitLog(ctx context.Context, pattern string) error {
	want := regexp.MustCompile(pattern)
	if err := n.AwaitAPI(ctx); err != nil {
		return err
	}
	for {
		log, err := client.Get[[]v1.LogEntry](ctx, n.Client, "/v1/log")
		if err != nil {
			return fmt.Errorf("no %q in the log: %w", pattern, err)
		}
		if slices.ContainsFunc(log, func(e v1.LogEntry) bool { return want.MatchString(e.Text) }) {
			return nil
		}
		select {
		case <-ctx.Done():
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// AwaitOutput waits until recent output of a VM's console matches.
func (n *Managed) AwaitOutput(ctx context.Context, vm, pattern string) error {
	_, err := n.FindOutput(ctx, vm, pattern)
	return err
}

// FindOutput is AwaitOutput that returns the match.
func (n *Managed) FindOutput(ctx context.Context, vm, pattern string) (string, error) {
	return n.MatchOutput(ctx, vm, 100, regexp.MustCompile(pattern))
}

// MatchOutput returns the first match in so many last lines of a VM's console, or in what follows them.
func (n *Managed) MatchOutput(ctx context.Context, vm string, lines int, want *regexp.Regexp) (string, error) {
	c, err := n.Console(ctx, vm, lines, true)
	if err != nil {
		return "", err
	}
	defer c.CloseNow()
	var seen []byte
	for {
		kind, data, err := c.Read(ctx)
		if err != nil {
			return "", fmt.Errorf("no %q came from %s on %s: %w; the last output: %q", want, vm, n.Name, err, seen[max(0, len(seen)-400):])
		}
		if kind != websocket.MessageBinary {
			continue
		}
		seen = append(seen, data...)
		if match := want.Find(seen); match != nil {
			return string(match), nil
		}
		if guestDone.Match(seen) {
			return "", fmt.Errorf("%s has ended on %s before %q: %q", vm, n.Name, want, seen[max(0, len(seen)-400):])
		}
		seen = seen[max(0, len(seen)-4096):]
	}
}

// AwaitVM waits until a node that may have just started has heard of a VM.
func (n *Managed) AwaitVM(ctx context.Context, vm string) error {
	for {
		v, err := client.Get[v1.VM](ctx, n.Client, "/v1/vms/"+vm)
		if err == nil && v.State == v1.StateRunning || ctx.Err() != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-time.After(200 * time.Millisecond):
		}
	}
}

func (n *Managed) SnapshotAndRevert(ctx context.Context, vm string) error {
	if err := n.RunTask(ctx, "/v1/vms/"+vm+"/snapshots", v1.NewSnapshot{Name: "grown"}); err != nil {
		return err
	}
	return n.RunTask(ctx, "/v1/vms/"+vm+"/snapshots/grown/revert", nil)
}

// RunTask posts a request that starts a task, and waits for that.
func (n *Managed) RunTask(ctx context.Context, path string, body any) error {
	var t v1.Task
	if err := n.Do(ctx, http.MethodPost, path, client.Any, body, &t); err != nil {
		return err
	}
	return n.Wait(ctx, t.ID, nil)
}

func (n *Managed) Power(ctx context.Context, vm, action string) error {
	_, err := n.VMs().Act(ctx, vm, client.Any, action)
	return err
}

// CheckSlot waits until the node answers, and looks which image it has started.
func (n *Managed) CheckSlot(ctx context.Context, slot string) error {
	if err := n.AwaitAPI(ctx); err != nil {
		return err
	}
	v, err := client.Get[v1.Node](ctx, n.Client, "/v1/node")
	if err == nil && v.Slot != slot {
		err = fmt.Errorf("image %q runs, not %s", v.Slot, slot)
	}
	return err
}

// Restart restarts the machine, and returns when it is another start that answers.
func (n *Managed) Restart(ctx context.Context) error {
	_, err := n.RestartBy(ctx, "/v1/node/restart")
	return err
}

// RestartBy posts to a path that restarts the node, and returns the node as its next start shows it.
func (n *Managed) RestartBy(ctx context.Context, path string) (v1.Node, error) {
	before, err := client.Get[v1.Node](ctx, n.Client, "/v1/node")
	if err != nil {
		return before, err
	}
	if err := n.Do(ctx, http.MethodPost, path, before.Version, nil, nil); err != nil {
		return before, err
	}
	return n.AwaitNode(ctx, func(now v1.Node) bool { return now.Version != before.Version })
}

// AwaitNode asks the node until its answer is ready. The node may restart meanwhile.
func (n *Managed) AwaitNode(ctx context.Context, ready func(v1.Node) bool) (v1.Node, error) {
	const askTime = 5 * time.Second // a restart ends connections silently
	for {
		now, err := rolling.Within(ctx, askTime, n.Node().Get)
		if err == nil && ready(now) {
			return now, nil
		}
		if !wait.Sleep(ctx, 200*time.Millisecond) {
			return now, errors.Join(ctx.Err(), err)
		}
	}
}

// AwaitLiveStartAfter waits until a live start after the given one has decided on all VMs.
func (n *Managed) AwaitLiveStartAfter(ctx context.Context, before v1.Node) (*v1.LiveStart, error) {
	now, err := n.AwaitNode(ctx, func(now v1.Node) bool {
		return now.Version != before.Version && now.LiveStart != nil && now.LiveStart.Waiting == 0
	})
	return now.LiveStart, err
}

// SendImage gives the node an image from the build folder for its next start.
func (n *Managed) SendImage(ctx context.Context, name string) error {
	image, err := os.ReadFile(filepath.Join(n.Build, name))
	if err != nil {
		return err
	}
	return n.Send(ctx, http.MethodPost, "/v1/node/update", bytes.NewReader(image), int64(len(image)), nil)
}
