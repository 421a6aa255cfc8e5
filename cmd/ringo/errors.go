package main

import (
	"time"

	"ringo/node/health"
	"ringo/node/log"
	"ringo/nucleus"
	"ringo/x86/cper"
)

const (
	// errorPollInterval is how often corrected hardware errors are polled and the clocks compared.
	errorPollInterval = time.Minute
	// correctedLines is how many corrected errors are logged in that time; the rest is
	// counted. bootLines is how many errors from before the start are logged.
	correctedLines = 10
	bootLines      = 20
)

// logBootErrors logs the hardware errors that the firmware has recorded, such as the cause of a
// reset. It returns the firmware's poll interval; 0 is never.
func logBootErrors(log *log.Log, record *health.HardwareErrors) time.Duration {
	all, every, err := nucleus.OpenFirmwareErrors()
	if err != nil {
		log.Warnf("not all errors of the hardware that the firmware reports can be read: %v", err)
	}
	for _, e := range all[:min(len(all), bootLines)] {
		if e.Severity <= cper.Fatal {
			log.Errorf("before this start: %v", e)
			record.BeforeStart(e.String())
		} else {
			log.Warnf("before this start: %v", e)
		}
	}
	if more := len(all) - bootLines; more > 0 {
		log.Warnf("before this start: %d more errors of the hardware", more)
	}
	return every
}

// watchErrors logs the errors that processors, memory and firmware report, and clock problems. It
// polls the firmware at the given interval, if any.
func watchErrors(log *log.Log, record *health.HardwareErrors, every time.Duration) {
	if every == 0 || every > errorPollInterval {
		every = errorPollInterval
	}
	nucleus.RefineWall()
	corrected := 0
	for next := time.Now(); ; time.Sleep(every) {
		corrected = logErrors(log, recordErrors(record, nucleus.TakeFirmwareErrors()), corrected)
		if time.Now().Before(next) {
			continue
		}
		next = time.Now().Add(errorPollInterval)
		if corrected > correctedLines {
			log.Warnf("%d more corrected hardware errors in the last minute", corrected-correctedLines)
		}
		corrected = logErrors(log, recordErrors(record, nucleus.TakeErrors()), 0)
		for _, f := range nucleus.CheckClock() {
			if f.Repaired {
				log.Warnf("%v", f)
			} else {
				log.Errorf("%v", f)
			}
		}
	}
}

// recordErrors passes errors on to the node's problems, and returns them. It leaves out NMIs that may
// come from a button, and the corrected errors of PCIe links, which are common.
func recordErrors(record *health.HardwareErrors, all []nucleus.HardwareError) []nucleus.HardwareError {
	for _, e := range all {
		switch {
		case e.MayBeButton(), e.Corrected() && (e.Old || e.Firmware.Part == cper.PCIe):
		case e.Old:
			record.BeforeStart(e.String())
		case e.Corrected():
			record.Corrected(e.String())
		default:
			record.Uncorrected(e.String())
		}
	}
	return all
}

// logErrors logs errors, up to correctedLines of the corrected ones. It takes and returns the count
// of corrected errors so far.
func logErrors(log *log.Log, all []nucleus.HardwareError, corrected int) int {
	for _, e := range all {
		switch {
		case e.Old:
			log.Warnf("%v", e)
		case !e.Corrected():
			log.Errorf("%v", e)
		default:
			corrected++
			if corrected <= correctedLines {
				log.Warnf("%v", e)
			}
		}
	}
	return corrected
}
