package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"ringo/drivers/watchdog"
	"ringo/node/log"
)

// watchdogLimit is how long a node may hang. Even a slow node serves an interrupt, and stops the
// world, sooner.
const watchdogLimit = time.Minute

// parseWatchdog reads the value of watchdog=; 0 means off.
func parseWatchdog(value string) (time.Duration, error) {
	if value == "off" {
		return 0, nil
	}
	n, err := strconv.ParseUint(value, 10, 16)
	limit := time.Duration(n) * time.Second
	if err != nil || limit < watchdog.MinLimit || limit > watchdog.MaxLimit {
		return watchdogLimit, fmt.Errorf("watchdog takes off, or %d to %d seconds", watchdog.MinLimit/time.Second, watchdog.MaxLimit/time.Second)
	}
	return limit, nil
}

// fired reports whether the watchdog caused the last reset.
func (h *hardware) fired() bool { return h.watchdog != nil && h.watchdog.Fired }

// startWatchdog arms the watchdog, which resets the machine if it hangs for the limit.
func (h *hardware) startWatchdog(log *log.Log, limit time.Duration) {
	if w := h.watchdog; w != nil && w.Locked && limit == 0 {
		log.Warnf("the firmware has started the watchdog %s for good, so watchdog=off means nothing here", w.Name)
		limit = watchdogLimit
	}
	switch {
	case errors.Is(h.noWatchdog, watchdog.ErrNone) || limit == 0:
		return
	case h.noWatchdog != nil:
		log.Infof("no watchdog resets this machine if it hangs: %v", h.noWatchdog)
		return
	}
	if err := h.watchdog.Start(limit); err != nil {
		h.noWatchdog = err
		log.Warnf("no watchdog resets this machine if it hangs: %v", err)
		return
	}
	log.Infof("the watchdog %s resets this machine if it hangs for %v", h.watchdog.Name, limit)
	go func() {
		defer log.Recover("the watchdog")
		h.watchdog.Guard(context.Background(), limit, watchdog.Host(), func(s string) { log.Errorf("%s", s) })
	}()
}
