package sim

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"ringo/testkit/deterministic"
	"ringo/testkit/tier"
)

// cluster returns the kind of cluster that a seed is about.
func cluster(seed uint64) Options {
	o := Options{Nodes: 3, VMs: 3, Lease: 3 * time.Second, Margin: 100 * time.Millisecond, Drift: 0.033, Keep: 20}
	if seed%3 == 0 {
		o.Keep = 2 // who was away gets a snapshot
	}
	switch seed % 8 {
	case 1:
		o.Nodes, o.Pair = 2, true
	case 2:
		o.Witness = true
	case 3:
		o.Nodes = 4
	case 4:
		o.Nodes = 5
	case 6:
		o.Nodes, o.Pair, o.Late = 3, true, true
	case 7:
		o.Nodes, o.Twin = 4, true
	case 5:
		o.VMs, o.Memory = 4, 2 // two nodes have just enough room
	}
	return o
}

// owner is the state of a VM in the model: who has it.
type owner struct {
	node  string
	epoch uint64
}

// model says that whoever runs a VM is the one who got it last.
var model = porcupine.Model{
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		byVM := map[string][]porcupine.Operation{}
		var order []string
		for _, o := range history {
			name := o.Input.(Operation).VM
			if byVM[name] == nil {
				order = append(order, name)
			}
			byVM[name] = append(byVM[name], o)
		}
		var parts [][]porcupine.Operation
		for _, name := range order {
			parts = append(parts, byVM[name])
		}
		return parts
	},
	Init: func() any { return owner{} },
	Step: func(before, input, _ any) (bool, any) {
		was, o := before.(owner), input.(Operation)
		is := owner{o.Node, o.Epoch}
		if o.Change {
			return is.epoch > was.epoch, is
		}
		return is == was, was
	},
}

func linearizable(history []Operation) error {
	ops := make([]porcupine.Operation, len(history))
	for i, o := range history {
		ops[i] = porcupine.Operation{Input: o, Call: int64(o.Call), Return: int64(o.Return)}
	}
	if !porcupine.CheckOperations(model, ops) {
		return errors.New("the history of the VMs' owners is not linearizable")
	}
	return nil
}

// try runs one seed, which takes milliseconds. Simulated time cannot catch a loop within one event.
func try(seed uint64, o Options) (Result, error) {
	defer time.AfterFunc(5*time.Minute, func() {
		debug.SetTraceback("all")
		panic(fmt.Sprintf("seed %d does not end", seed))
	}).Stop()
	r, err := Run(seed, o)
	if err == nil {
		err = linearizable(r.History)
	}
	return r, err
}

// TestSeeds runs the seeds from RINGO_FIRST_SEED to RINGO_SEEDS. RINGO_SEED repeats one and
// prints all that happens.
func TestSeeds(t *testing.T) {
	if text := os.Getenv("RINGO_SEED"); text != "" {
		seed, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			t.Fatalf("RINGO_SEED: %v", err)
		}
		o := cluster(seed)
		o.Trace = os.Stdout
		r, err := try(seed, o)
		t.Logf("noticed after %v, again after %v, back after %v: %v", r.Detection, r.Failover, r.Recovery, err)
		if err != nil {
			t.Fail()
		}
		return
	}
	seeds := uint64(10_000)
	if testing.Short() || tier.Quick() {
		seeds = 300
	}
	first, seeds := deterministic.Range(t, "RINGO_SEEDS", seeds)
	var next atomic.Uint64
	next.Store(first - 1)
	var mu sync.Mutex
	var failed int
	var worst Result
	var slowest uint64
	seen := map[string]int{}
	var wait sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		wait.Go(func() {
			for seed := next.Add(1); seed <= seeds; seed = next.Add(1) {
				r, err := try(seed, cluster(seed))
				mu.Lock()
				if r.Recovery > worst.Recovery {
					slowest = seed
				}
				worst = Result{Detection: max(worst.Detection, r.Detection), Failover: max(worst.Failover, r.Failover), Recovery: max(worst.Recovery, r.Recovery)}
				for what, n := range r.Seen {
					seen[what] += n
				}
				if err != nil {
					failed++
					if failed <= 5 {
						t.Errorf("RINGO_SEED=%d: %v", seed, err)
					}
				}
				mu.Unlock()
			}
		})
	}
	wait.Wait()
	t.Logf("%d seeds, %d failed; at worst a lost node was noticed after %v and its VMs ran again after %v; after faults all ran after %v (seed %d)\n%v",
		seeds-first+1, failed, worst.Detection, worst.Failover, worst.Recovery, slowest, seen)
}

// TestSameSeed shows that a seed repeats a run exactly.
func TestSameSeed(t *testing.T) {
	for seed := range uint64(200) {
		var first, second bytes.Buffer
		for _, w := range []*bytes.Buffer{&first, &second} {
			o := cluster(seed)
			o.Trace = w
			_, err := Run(seed, o)
			fmt.Fprint(w, err)
		}
		if !bytes.Equal(first.Bytes(), second.Bytes()) {
			t.Fatalf("seed %d: two runs differ", seed)
		}
	}
}

// TestBroken breaks the core's promises from outside, each in one way, and wants to see
// it: a simulation that finds nothing may be blind.
func TestBroken(t *testing.T) {
	for name, spoil := range map[string]func(*Options){
		"no margin for clocks":                 func(o *Options) { o.Margin = 1 },
		"a lease counts from its arrival":      func(o *Options) { o.Broken.Late = true },
		"a lease is used before the log":       func(o *Options) { o.Broken.Log = true },
		"epochs are not checked":               func(o *Options) { o.Broken.Epoch = true },
		"a vote after the log was forgotten":   func(o *Options) { o.Broken.Vote = true },
		"a disk that has not written says yes": func(o *Options) { o.Broken.Disk = true },
	} {
		t.Run(name, func(t *testing.T) {
			if name == "a lease is used before the log" { // takes the most seeds by far
				tier.Long(t)
			}
			for seed := range uint64(20_000) {
				o := cluster(seed)
				spoil(&o)
				if _, err := try(seed, o); err != nil {
					text, _, _ := strings.Cut(err.Error(), "\n")
					t.Logf("seed %d: %s", seed, text)
					return
				}
			}
			t.Error("no seed has found it")
		})
	}
}
