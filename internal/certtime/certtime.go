package certtime

import (
	"crypto/x509"
	"time"
)

// NotBefore returns now, or the beginning of a chain's validity if that is later.
//
// A node whose clock was reset must still accept the nodes that were added after it. That is safe: a later time can only
// let a certificate expire, and a node's keys are never issued ahead of their use.
func NotBefore(now time.Time, chain []*x509.Certificate) time.Time {
	for _, c := range chain {
		if c.NotBefore.After(now) {
			now = c.NotBefore
		}
	}
	return now
}
