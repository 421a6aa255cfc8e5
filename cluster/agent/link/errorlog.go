package link

import (
	"errors"
	"slices"
)

// dialError is a failure to open a TCP connection.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

// maxDialErrors is how many different dial errors of one outage are logged.
const maxDialErrors = 8

// errorLog keeps repeated errors of one endpoint out of the log. Dials to a machine that is off fail in
// turns by a timeout and by ARP, so comparing with the last error is not enough.
type errorLog struct {
	last  string   // of the last error that was no dialError
	dials []string // since then
}

func (l *errorLog) isNew(err error) bool {
	text := err.Error()
	if _, dial := errors.AsType[dialError](err); !dial {
		repeated := text == l.last && l.dials == nil
		l.last, l.dials = text, nil
		return !repeated
	}
	if len(l.dials) == maxDialErrors || slices.Contains(l.dials, text) {
		return false
	}
	l.dials = append(l.dials, text)
	return true
}
