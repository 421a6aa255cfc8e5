package main

import (
	"time"

	"ringo/node/log"
	"ringo/nucleus"
	"ringo/x86/cper"
)

const (
	// errorsEvery is how often the hardware is asked for errors that it has corrected, and
	// its clocks are compared.
	errorsEvery = time.Minute
	// correctedLines is how many corrected errors are logged in that time; the rest is
	// counted. bootLines is how many errors from before the start are logged.
	correctedLines = 10
	bootLines      = 20
)

// tellBootErrors logs the errors of the hardware that the firmware has kept, such as the one
// that has reset the machine, and gives how often to ask the firmware for others; 0 is never.
func tellBootErrors(log *log.Log) time.Duration {
	all, every, err := nucleus.OpenFirmwareErrors()
	if err != nil {
		log.Warnf("not all errors of the hardware that the firmware tells of can be read: %v", err)
	}
	for _, e := range all[:min(len(all), bootLines)] {
		if e.Severity <= cper.Fatal {
			log.Errorf("before this start: %v", e)
		} else {
			log.Warnf("before this start: %v", e)
		}
	}
	if more := len(all) - bootLines; more > 0 {
		log.Warnf("before this start: %d more errors of the hardware", more)
	}
	return every
}

// watchErrors logs what the machine's processors, memory and firmware report, the firmware
// being asked so often if it is at all, and what is wrong with the time.
func watchErrors(log *log.Log, every time.Duration) {
	if every == 0 || every > errorsEvery {
		every = errorsEvery
	}
	nucleus.RefineWall()
	corrected := 0
	for next := time.Now(); ; time.Sleep(every) {
		corrected = logErrors(log, nucleus.TakeFirmwareErrors(), corrected)
		if time.Now().Before(next) {
			continue
		}
		next = time.Now().Add(errorsEvery)
		if corrected > correctedLines {
			log.Warnf("%d more corrected hardware errors in the last minute", corrected-correctedLines)
		}
		corrected = logErrors(log, nucleus.TakeErrors(), 0)
		for _, f := range nucleus.CheckClock() {
			if f.Repaired {
				log.Warnf("%v", f)
			} else {
				log.Errorf("%v", f)
			}
		}
	}
}

// logErrors logs errors, but no more than correctedLines of the corrected ones, of which
// there were some already. It gives how many there are then.
func logErrors(log *log.Log, all []nucleus.HardwareError, corrected int) int {
	for _, e := range all {
		switch {
		case e.Old:
			log.Warnf("%v", e)
		case !e.Corrected():
			log.Errorf("%v", e)
		default:
			if corrected++; corrected <= correctedLines {
				log.Warnf("%v", e)
			}
		}
	}
	return corrected
}
