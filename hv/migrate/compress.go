package migrate

import (
	"fmt"
	"time"

	"github.com/klauspost/compress/s2"
)

const (
	// trialBytes is the amount of content over which the throughput is measured, with or without
	// compression.
	trialBytes = 8 << 20
	// trialsPerProbe is the number of trials after which the slower mode is tried again.
	trialsPerProbe = 16
	// minSaving is the least saving for which a chunk is sent compressed, as a divisor of its
	// size.
	minSaving = 8
)

// compressor compresses content where that saves time: it does on a slow link, while on a fast one
// the CPU is the bottleneck.
type compressor struct {
	on    bool
	speed [2]float64 // bytes of content a second, measured last: without and with
	count int        // of trials since both were measured
	since time.Time
	bytes uint64
	buf   []byte
}

// compress returns the compressed chunk, or nil if it should be sent as it is.
func (k *compressor) compress(p []byte) []byte {
	k.choose(len(p), time.Now())
	if !k.on {
		return nil
	}
	if n := s2.MaxEncodedLen(len(p)); len(k.buf) < n {
		k.buf = make([]byte, n)
	}
	//lint:ignore SA1019 the migration protocol has S2
	if packed := s2.Encode(k.buf, p); len(packed) < len(p)-len(p)/minSaving {
		return packed
	}
	return nil
}

// beginRound discards the trial under way: the time between two rounds says nothing about its mode.
func (k *compressor) beginRound() { k.since, k.bytes = time.Time{}, 0 }

// choose decides whether the next n bytes are compressed.
func (k *compressor) choose(n int, now time.Time) {
	if k.since.IsZero() {
		k.since = now
	}
	if k.bytes >= trialBytes {
		k.speed[index(k.on)] = float64(k.bytes) / max(now.Sub(k.since).Seconds(), 1e-9)
		k.since, k.bytes = now, 0
		faster := k.speed[1] > k.speed[0]
		k.count++
		switch {
		case k.speed[index(!k.on)] == 0: // not known yet
			k.on = !k.on
		case k.count >= trialsPerProbe:
			k.on, k.count = !faster, 0
		default:
			k.on = faster
		}
	}
	k.bytes += uint64(n)
}

func index(on bool) int {
	if on {
		return 1
	}
	return 0
}

// decompress decodes a chunk into buf.
func decompress(buf, packed []byte) ([]byte, error) {
	n, err := s2.DecodedLen(packed)
	if err == nil && n > len(buf) {
		err = fmt.Errorf("a piece of %d bytes", n)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	p, err := s2.Decode(buf, packed)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	return p, nil
}
