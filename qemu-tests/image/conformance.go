package main

import (
	"fmt"
	"math/rand/v2"
	"regexp"

	"ringo/hv/hvtest"
	"ringo/nucleus/reg"
	"ringo/x86"
)

// printer is hvtest's T without package testing.
type printer struct{}

func (printer) Helper()                   {}
func (printer) Logf(f string, a ...any)   { fmt.Printf("  "+f+"\n", a...) }
func (printer) Fatalf(f string, a ...any) { panic(fmt.Sprintf(f, a...)) }

// testConformance runs the suite that every backend must pass. The options
// cases and except are regular expressions that select and exclude cases by
// name.
func testConformance(_ *rand.Rand, _ int) error {
	h, err := host()
	if err != nil {
		return err
	}
	env := hvtest.Env{Frames: h.Frames, TSC: h.TSC, TSCHz: h.TSCHz}
	_, env.Prefault = options()["prefault"]
	if env.Only, err = regexp.Compile(options()["cases"]); err != nil {
		return fmt.Errorf("cases: %w", err)
	}
	if except := options()["except"]; except != "" {
		if env.Except, err = regexp.Compile(except); err != nil {
			return fmt.Errorf("except: %w", err)
		}
	}
	before := reg.ReadMSR(x86.MSRPAT)
	sum := hvtest.Run(printer{}, h.Backend, env)
	fmt.Println(" ", sum)
	if pat := reg.ReadMSR(x86.MSRPAT); pat != before {
		return fmt.Errorf("a guest has changed the host's PAT to %#x", pat)
	}
	if sum.Failed > 0 || sum.Passed == 0 {
		return fmt.Errorf("conformance on %s: %v", h.Backend.Name(), sum)
	}
	return nil
}
