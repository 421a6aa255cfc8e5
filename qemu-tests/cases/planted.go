package cases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/internal/panics"
	qt "ringo/qemu-tests"
	"ringo/testkit/tier"
)

// plantedPanics has packages of the image panic, one after the other, under the guest of the case s. With RINGO_SOAK it
// takes all packages, and otherwise some of each reach.
func plantedPanics(s qt.Case) qt.Case {
	s.Name, s.About = "live-planted", "a panic in a package of the image costs a busy guest no more than that package's reach says"
	return withCensus(s, func(c *census) error { return c.run(tier.Pick(20, 20, 1)) })
}

func withCensus(s qt.Case, run func(*census) error) qt.Case {
	s.Image, s.Soak, s.Review = "ringo-planted", false, nil
	s.Timeout = time.Duration(tier.Pick(15, 15, 90)) * time.Minute
	s.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
		c := &census{ctx: ctx, node: nodes[0]}
		if err := startTraveler(ctx, c.node); err != nil {
			return err
		}
		return errors.Join(run(c), c.report(s.Name))
	}
	return s
}

// census counts the panics that a guest outlives.
type census struct {
	ctx         context.Context
	node        *qt.Managed
	tried, kept int
	lines       []string
}

func reachOfPackage(path string) panics.Reach {
	reach, _ := panics.ReachOf(path)
	return reach
}

// mustBeHarmless is the promise of the manual. It does not ask internal/panics, whose tables are under test.
func mustBeHarmless(path string) bool {
	return strings.HasPrefix(path, "ringo/control") || strings.HasPrefix(path, "ringo/frontend")
}

// run plants a panic in every nth package. Those that must not harm the guest come first, and it then checks its way.
func (c *census) run(nth int) error {
	all, err := client.Get[[]string](c.ctx, c.node.Client, "/v1/planted")
	if err != nil {
		return err
	}
	for reach := panics.Node; reach <= panics.Guests; reach++ {
		packages := slices.DeleteFunc(slices.Clone(all), func(path string) bool { return reachOfPackage(path) != reach })
		for some := range slices.Chunk(packages, nth) {
			if err := c.plant(some[0], reach); err != nil {
				return fmt.Errorf("%s: %w", some[0], err)
			}
		}
		if reach == panics.Node {
			if err := c.finishAndBoot(); err != nil {
				return err
			}
		}
	}
	return c.node.FinishGuest(c.ctx, traveler)
}

func (c *census) finishAndBoot() error {
	if err := c.node.FinishGuest(c.ctx, traveler); err != nil {
		return err
	}
	if err := c.node.AwaitOff(c.ctx, traveler); err != nil {
		return err
	}
	return c.node.Power(c.ctx, traveler, "start")
}

func (c *census) plant(path string, reach panics.Reach) error {
	ctx, cancel := context.WithTimeout(c.ctx, 3*time.Minute)
	defer cancel()
	if reach != panics.Guests { // a guest that only boots would have no write to lose
		if err := c.awaitWork(ctx); err != nil {
			return err
		}
	}
	before, err := c.node.AwaitNode(ctx, func(v1.Node) bool { return c.guestRuns(ctx) })
	if err != nil {
		return err
	}
	if err := c.askForPanic(ctx, path); err != nil {
		return err
	}
	if mustBeHarmless(path) || panics.IsManagement(path) {
		if err := c.awaitReport(ctx, path); err != nil {
			return err
		}
		c.note(path, true, "contained")
		return c.checkSameStart(ctx, before)
	}
	start, err := c.node.AwaitLiveStartAfter(ctx, before)
	if err != nil {
		return err
	}
	kept := start.Kept == 1
	c.note(path, kept, cmp.Or(strings.Join(start.Lost, "; "), "kept"))
	// The guest never flushes, so a panic in storage must not keep it either.
	if kept != (reach == panics.Node) {
		return fmt.Errorf("the node reports %+v", start)
	}
	return c.awaitReport(ctx, path)
}

// askForPanic takes silence for consent, since the restart may come before the answer. The caller checks the effect.
func (c *census) askForPanic(ctx context.Context, path string) error {
	limited, cancel := context.WithTimeout(ctx, 5*askTime)
	defer cancel()
	err := c.node.Do(limited, http.MethodPost, "/v1/planted?package="+path, "", nil, nil)
	if limited.Err() != nil {
		return ctx.Err()
	}
	return err
}

// awaitReport waits until the node's log names the panic that was planted in a package. Only its stack does if a
// deferred function has failed in turn.
func (c *census) awaitReport(ctx context.Context, path string) error {
	return c.node.AwaitLog(ctx, fmt.Sprintf(`planted in %[1]s\.|%[1]s\.plantedPanic`, regexp.QuoteMeta(path)))
}

// awaitWork waits for new steps of the guest. The console's history may be from its last run.
func (c *census) awaitWork(ctx context.Context) error {
	_, err := c.node.MatchOutput(ctx, traveler, 0, guestSteps)
	return err
}

func (c *census) guestRuns(ctx context.Context) bool {
	vm, err := c.node.VMs().Get(ctx, traveler)
	return err == nil && vm.State == v1.StateRunning
}

// askTime limits a request, since a restart ends connections silently.
const askTime = 2 * time.Second

func (c *census) checkSameStart(ctx context.Context, before v1.Node) error {
	now, err := c.node.Node().Get(ctx)
	if err == nil && now.Version != before.Version {
		err = errors.New("the node has restarted")
	}
	return err
}

func (c *census) note(path string, kept bool, outcome string) {
	c.tried++
	if kept {
		c.kept++
	}
	c.lines = append(c.lines, path+"\t"+outcome+"\n")
}

// report writes each outcome into a file beside the case's log.
func (c *census) report(name string) error {
	text := strings.Join(c.lines, "") + fmt.Sprintf("%d of %d panics have cost no VM\n", c.kept, c.tried)
	return os.WriteFile(filepath.Join(c.node.Folder, name+".txt"), []byte(text), 0o644)
}
