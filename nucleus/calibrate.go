package nucleus

import (
	"unsafe"

	"ringo/nucleus/reg"
)

// The frequencies of the TSC and of the local APIC timer are measured against a timer of known frequency: the first of
// the HPET, the ACPI timer and the PIT that is there and counts. All three counters are sampled together, in windows of
// 10 ms. A sample that took long, because the processor was away in firmware or under a hypervisor, is taken again.
// Where CPUID names the crystal's frequency, the TSC's frequency follows exactly.

const (
	pitHz       = 1193182
	acpiTimerHz = 3579545 // ACPI 6.5, section 4.8.2.1 "Power Management Timer"
	portPIT2    = 0x42
	portPITCmd  = 0x43
	portGate    = 0x61

	// Registers of the HPET (IA-PC HPET specification 1.0a, section 2.3.4).
	hpetPeriod  = 0x04 // in femtoseconds
	hpetConfig  = 0x10
	hpetCounter = 0xf0
	hpetOn      = 1
	hpetSlowest = 100_000_000
	femtosecond = 1_000_000_000_000_000
)

// timeSource is a timer that counts up or, for the PIT, down.
type timeSource struct {
	hz   uint64
	mask uint64  // of the counter
	regs uintptr // of an HPET
	port uint16  // of an ACPI timer
	down bool
}

// read returns the counter, counted up.
func (s *timeSource) read() uint64 {
	switch {
	case s.regs != 0:
		return uint64(reg.Load32(unsafe.Pointer(s.regs + hpetCounter)))
	case s.port != 0:
		return uint64(reg.In32(s.port)) & s.mask
	}
	reg.Out8(portPITCmd, 0x80) // latch channel 2
	v := uint64(reg.In8(portPIT2))
	v |= uint64(reg.In8(portPIT2)) << 8
	return -v & s.mask
}

// The sources in the order in which they are tried.
const (
	sourceHPET = iota
	sourceACPI
	sourcePIT
	numSources
)

// timeSourceOf starts source i. One without a frequency is not there.
func timeSourceOf(i int) (s timeSource) {
	switch i {
	case sourceHPET:
		if acpi.hpet == 0 {
			return s
		}
		regs := mapMMIO(acpi.hpet, pageSize)
		if regs == 0 {
			return s
		}
		period := uint64(reg.Load32(unsafe.Pointer(regs + hpetPeriod)))
		if period == 0 || period > hpetSlowest {
			return s
		}
		config := unsafe.Pointer(regs + hpetConfig)
		reg.Store32(config, reg.Load32(config)|hpetOn)
		return timeSource{hz: femtosecond / period, mask: 1<<32 - 1, regs: regs}
	case sourceACPI:
		return acpiTimer()
	}
	reg.Out8(portGate, reg.In8(portGate)&^2|1) // gate on, speaker off
	reg.Out8(portPITCmd, 0xB0)                 // channel 2, both bytes, mode 0
	reg.Out8(portPIT2, 0xff)
	reg.Out8(portPIT2, 0xff)
	return timeSource{hz: pitHz, mask: 1<<16 - 1, down: true}
}

// acpiTimer is the timer that the FADT names, if any.
func acpiTimer() (s timeSource) {
	const block, length, flags, generic = 76, 91, 112, 208
	const wide, ports = 1 << 8, 1
	if acpi.fadt == 0 || load8(acpi.fadt+length) != 4 {
		return s
	}
	port := uint64(load32(acpi.fadt + block))
	if port == 0 && load32(acpi.fadt+4) >= generic+12 && load8(acpi.fadt+generic) == ports {
		port = load64(acpi.fadt + generic + 4)
	}
	if port == 0 || port > 0xfffc {
		return s
	}
	s = timeSource{hz: acpiTimerHz, mask: 1<<24 - 1, port: uint16(port)}
	if load32(acpi.fadt+flags)&wide != 0 {
		s.mask = 1<<32 - 1
	}
	return s
}

type clockSample struct {
	tsc, width, count uint64
	apic              uint32
}

// sampleClocks takes the narrowest of several samples.
func sampleClocks(s *timeSource) clockSample {
	var best clockSample
	for i := 0; i < 16; i++ {
		t0 := reg.ReadTSC()
		c := clockSample{count: s.read(), apic: apicTimerCount()}
		c.tsc = reg.ReadTSC()
		c.width = c.tsc - t0
		if i == 0 || c.width < best.width {
			best = c
		}
	}
	return best
}

// clockWindow is a row of samples and the source's ticks that it took. The PIT
// counts through its 16 bits in 55 ms: if the processor was away for longer
// between two samples, the window makes the TSC several times as fast as it
// is, never slower.
type clockWindow struct {
	hz, mask    uint64
	first, last clockSample
	ticks       uint64
	still       uint32 // samples since the source has last counted
	// brief windows last 2 ms. That is enough to confirm an earlier one, but not to give the frequencies.
	brief bool
}

// complete reports whether the source has counted for long enough.
func (w *clockWindow) complete() bool { return w.ticks >= w.hz/100 || w.brief && w.ticks >= w.hz/500 }

// maxStill bounds the consecutive samples that may be equal. Each takes longer than a tick of the
// slowest source.
const maxStill = 100

// tolerance is the reciprocal of the error that a window may have. A window lasts at least
// so many times as long as a sample, which is slow where a hypervisor emulates the source.
const tolerance = 400

// add takes the next sample. It reports true at the end of the window, which has no
// frequencies if the source stands still.
func (w *clockWindow) add(s clockSample) bool {
	w.still++
	if s.count != w.last.count {
		w.still = 0
	}
	w.ticks += (s.count - w.last.count) & w.mask
	w.last = s
	precise := w.last.tsc-w.first.tsc >= tolerance*w.first.width
	return w.complete() && precise || w.still >= maxStill
}

// frequencies returns the frequencies of the TSC and the APIC timer in Hz; 0 if the source did not count to the end.
func (w *clockWindow) frequencies() (tsc, apic uint64) {
	if !w.complete() || w.ticks == 0 {
		return 0, 0
	}
	return mulDiv(w.last.tsc-w.first.tsc, w.hz, w.ticks), mulDiv(uint64(w.first.apic-w.last.apic), w.hz, w.ticks)
}

// calibration finds the windows that were not disturbed: they agree, and no
// other shows a slower TSC.
type calibration struct{ tsc, apic uint64 }

// add takes a window. It reports true once the slowest TSC so far has been seen
// twice, within a quarter of a percent.
func (c *calibration) add(w *clockWindow) bool {
	tsc, apic := w.frequencies()
	if tsc == 0 {
		return false
	}
	if c.tsc != 0 && max(tsc, c.tsc)-min(tsc, c.tsc) <= c.tsc/tolerance {
		return true
	}
	if !w.brief && (c.tsc == 0 || tsc < c.tsc) {
		c.tsc, c.apic = tsc, apic
	}
	return false
}

// measureWindow starts the APIC timer and samples it with the others.
func measureWindow(s *timeSource, brief bool) clockWindow {
	apicTimerStart(^uint32(0))
	w := clockWindow{hz: s.hz, mask: s.mask, first: sampleClocks(s), brief: brief}
	w.last = w.first
	for !w.add(sampleClocks(s)) {
	}
	apicTimerStart(0)
	return w
}

// calibrate measures both frequencies in Hz. It gives each source 100 windows.
func calibrate() (tsc, apic uint64) {
	claimed, exact := tscFromCPUID()
	for i := 0; i < numSources; i++ {
		s := timeSourceOf(i)
		var c calibration
		for tries := 0; s.hz != 0 && tries < 100; tries++ {
			w := measureWindow(&s, tries == 1)
			if !w.complete() {
				break // it stands still
			}
			if !c.add(&w) {
				continue
			}
			clockSource, measuredHz = s, c.tsc
			if tsc = chooseTSC(c.tsc, claimed, exact); tsc == c.tsc {
				refinement = refiner{source: s, first: w.first, hz: tsc}
			}
			return tsc, c.apic
		}
	}
	if claimed == 0 {
		fatal("boot: neither an HPET nor the ACPI timer nor the 8254 timer (PIT) counts steadily, and CPUID does not say how fast the TSC is: there is no clock; turn on the HPET in the firmware's setup")
	}
	earlyPrint("nucleus: no timer counts steadily: the clock goes by what CPUID says\n")
	return claimed, apicFrequency(claimed)
}

// apicFrequency measures the APIC timer against the TSC alone.
func apicFrequency(tscHz uint64) uint64 {
	apicTimerStart(^uint32(0))
	start, from := reg.ReadTSC(), apicTimerCount()
	for reg.ReadTSC()-start < tscHz/100 {
		pause()
	}
	ticks, passed := uint64(from-apicTimerCount()), reg.ReadTSC()-start
	apicTimerStart(0)
	return mulDiv(ticks, tscHz, passed)
}

// chooseTSC takes the frequency that CPUID claims, if that is an exact one and within 1 % of the measured one.
//
// Under an emulator or a hypervisor that passes the leaf on, the claim describes another machine. And where somebody
// has changed the base clock, only the timer shows the true frequency. A base frequency is not exact: a processor of
// 4000 MHz has a TSC of 4008, and guests whose time is wrong by 0.2 % cannot correct that by NTP.
func chooseTSC(measured, claimed uint64, exact bool) uint64 {
	if !exact || max(claimed, measured)-min(claimed, measured) > measured/100 {
		return measured
	}
	return claimed
}

// tscFromCPUID returns the frequency that CPUID leaf 15H gives, or the base frequency of leaf 16H, which
// is near it, on processors that leave the crystal's out; or 0.
func tscFromCPUID() (hz uint64, exact bool) {
	top, _, _, _ := reg.CPUID(0, 0)
	if top < 0x15 {
		return 0, false
	}
	den, num, crystal, _ := reg.CPUID(0x15, 0)
	if den == 0 || num == 0 {
		return 0, false
	}
	if crystal != 0 {
		return uint64(crystal) * uint64(num) / uint64(den), true
	}
	if top < 0x16 {
		return 0, false
	}
	base, _, _, _ := reg.CPUID(0x16, 0)
	return uint64(base&0xffff) * 1_000_000, false
}
