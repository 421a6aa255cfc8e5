package agent

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core"
	"ringo/cluster/core/state"
)

// slowHost takes a second for each call but RunUntil.
type slowHost struct {
	calls chan string
	until time.Time
}

func (h *slowHost) call(name string) {
	h.calls <- name
	time.Sleep(time.Second)
	h.calls <- "done"
}

func (h *slowHost) Fence(*state.VM) error {
	h.call("fence")
	return nil
}
func (h *slowHost) Run(*state.VM)                  { h.call("run") }
func (h *slowHost) Halt(string)                    { h.call("halt") }
func (h *slowHost) RunUntil(_ string, t time.Time) { h.until = t }

func TestHostCallsKeepTheirOrderAndAHaltedVMGetsNoLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &slowHost{calls: make(chan string, 100)}
		a := &Agent{c: Config{Host: h}, start: time.Now(), ctx: context.Background(), inputs: make(chan func(core.Time), 100), vms: map[string]*vmQueue{}}
		a.core = core.New(a.now(), core.Options{Name: "a"}, nil)
		give := func(kinds ...core.Kind) {
			for _, k := range kinds {
				a.command(core.Command{Kind: k, VM: "web", Until: a.now() + time.Minute})
			}
		}
		settle := func() (calls []string) {
			for {
				select {
				case do := <-a.inputs:
					do(a.now())
				case call := <-h.calls:
					calls = append(calls, call)
				case <-time.After(5 * time.Second):
					return calls
				}
			}
		}
		give(core.Fence, core.Run, core.Halt, core.Extend)
		require.False(t, h.until.After(time.Now()), "it stands still while its halt waits")
		give(core.Fence)
		require.Equal(t, []string{"fence", "done", "run", "done", "halt", "done", "fence", "done"}, settle())
		give(core.Extend)
		require.True(t, h.until.After(time.Now()), "the end of the halt has not forgotten the VM")

		give(core.Halt)
		settle()
		require.Empty(t, a.vms)
	})
}
