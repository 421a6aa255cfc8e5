package sitebench

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"runtime/pprof"
	"testing"

	"github.com/stretchr/testify/assert"
)

var profiles = flag.String("profiles", "", "a folder for profiles of the benchmark's phases")

// profiler writes a profile of each phase's CPU time, and one of the heap after it.
// It runs outside the simulation, whose time would stand still while it waits for samples.
type profiler struct {
	names chan string // a name starts a profile, and the next message ends it
	done  chan struct{}
}

// startProfiler returns nil unless the flag asks for profiles.
func startProfiler(t *testing.T) *profiler {
	if *profiles == "" {
		return nil
	}
	p := &profiler{names: make(chan string), done: make(chan struct{})}
	t.Cleanup(func() { close(p.names) })
	go func() {
		for name := range p.names {
			f, err := os.Create(filepath.Join(*profiles, name+".pprof"))
			assert.NoError(t, err)
			assert.NoError(t, pprof.StartCPUProfile(f))
			p.done <- struct{}{}
			<-p.names
			pprof.StopCPUProfile()
			assert.NoError(t, f.Close())
			assert.NoError(t, writeHeapProfile(name))
			p.done <- struct{}{}
		}
	}()
	return p
}

func writeHeapProfile(phase string) error {
	f, err := os.Create(filepath.Join(*profiles, phase+"-heap.pprof"))
	if err != nil {
		return err
	}
	return errors.Join(pprof.WriteHeapProfile(f), f.Close())
}

// profile runs one phase of the benchmark.
func (p *profiler) profile(name string, phase func()) {
	if p != nil {
		p.send(name)
		defer p.send("")
	}
	phase()
}

func (p *profiler) send(name string) {
	p.names <- name
	<-p.done
}
