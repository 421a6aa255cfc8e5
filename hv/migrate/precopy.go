package migrate

import (
	"context"
	"fmt"
	"time"
)

const (
	// maxRounds is the number of rounds after which pre-copy counts as not converging, however much
	// the guest is throttled.
	maxRounds = 30
	// minShrink is how much shorter a round must be than the one before, in percent. Otherwise the
	// guest's CPU time is halved (auto-converge).
	minShrink = 30
	// negligibleDivisor gives the fraction of the downtime that is not worth another round. Above
	// it, rounds continue while they shrink, so that most guests are frozen for much less than
	// allowed.
	negligibleDivisor = 20
	// fewDiskBytes may be left for the switchover to post-copy, whatever the downtime.
	fewDiskBytes = 1 << 20
)

// precopy sends rounds until the next one fits into the downtime and they no longer shrink. A guest
// that dirties memory as fast as it is sent is throttled, unless there is postpone: after that only
// its disks have to converge.
func precopy(ctx context.Context, l *stream, vm PreCopier, o *Options, postpone func() error) error {
	limit := o.Downtime
	if limit == 0 {
		limit = DefaultDowntime
	}
	speed, last, postponed := uint32(100), time.Duration(0), false
	l.throttle = newThrottle(ctx, o)
	defer func() { l.throttle = nil }()
	for round := range maxRounds {
		begun, rested := time.Now(), l.throttle.slept
		l.compressor.beginRound()
		n, err := vm.CopyContext(ctx, l)
		if err == nil {
			err = l.sendNow(kindRound)
		}
		if err == nil {
			err = l.awaitRoundAck()
		}
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return err
		}
		// The data dirtied during this round takes at most about as long, and has no bandwidth
		// limit.
		took := time.Since(begun) - (l.throttle.slept - rested)
		shrinks := took <= last*(100-minShrink)/100
		if round == 1 && took > limit && o.Downtime == 0 { // no throttling shortens the round trip
			roundTrip, err := l.roundTrip()
			if err != nil {
				return err
			}
			limit += roundTrip
		}
		if postponed && (took <= limit || n <= fewDiskBytes) {
			return nil
		}
		if round > 0 && took <= limit && (!shrinks || took <= limit/negligibleDivisor) {
			return nil
		}
		switch stuck := round > 1 && took > limit && !shrinks; {
		case postpone != nil && !postponed && (stuck || round == maxRounds/2):
			err, postponed = postpone(), true
		case stuck && speed > 1:
			speed /= 2
			err = vm.Throttle(speed)
		}
		if err != nil {
			return err
		}
		last = took
	}
	return ErrNotConverging
}

// roundTrip times an empty round.
func (l *stream) roundTrip() (time.Duration, error) {
	begun, rested := time.Now(), l.throttle.slept
	err := l.sendNow(kindRound)
	if err == nil {
		err = l.awaitRoundAck()
	}
	return time.Since(begun) - (l.throttle.slept - rested), err
}

// awaitRoundAck waits until the destination has processed a round.
func (l *stream) awaitRoundAck() error {
	k, _, err := l.receive(nil)
	if err == nil && k != kindRound {
		err = fmt.Errorf("%w: %q instead of the end of a round", ErrProtocol, k)
	}
	return err
}
