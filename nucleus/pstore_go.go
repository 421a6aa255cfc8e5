package nucleus

import (
	"sync"
	"unsafe"
)

var keeping sync.Mutex

// KeepLog adds text to what the next start can read.
func KeepLog(text string) {
	keeping.Lock()
	defer keeping.Unlock()
	if kept.now == 0 {
		return
	}
	h, ring := keptAt(kept.now), unsafe.Slice((*byte)(unsafe.Pointer(kept.now+keptHead+keptReport)), keptLog)
	for i := range len(text) {
		ring[h.log%keptLog] = text[i]
		h.log++
	}
}

// LastStart returns the report and the end of the log of a start that did not end as it should; ok is
// false if it did, or if nothing is known of it.
func LastStart() (report, log string, ok bool) {
	if kept.last == 0 || keptAt(kept.last).ended != 0 {
		return "", "", false
	}
	h, all := keptAt(kept.last), unsafe.Slice((*byte)(unsafe.Pointer(kept.last+keptHead)), keptReport+keptLog)
	ring := all[keptReport:]
	if h.log <= keptLog {
		return string(all[:h.report]), string(ring[:h.log]), true
	}
	at := h.log % keptLog
	return string(all[:h.report]), string(ring[at:]) + string(ring[:at]), true
}

// endKept records that this boot ends cleanly.
func endKept() {
	keeping.Lock()
	defer keeping.Unlock()
	if kept.now != 0 {
		keptAt(kept.now).ended = 1
	}
}
