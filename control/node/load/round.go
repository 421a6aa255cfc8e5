package load

import (
	"math"

	"ringo/api/v1"
)

// Rounded returns a load with no more digits than anybody reads. That shortens its JSON, which pages get every few seconds.
func Rounded(l v1.Load) v1.Load {
	l.CPU, l.IOPS = round(l.CPU, 100), round(l.IOPS, 10)
	l.Read, l.Written = round(l.Read, 1), round(l.Written, 1)
	l.Received, l.Sent = round(l.Received, 1), round(l.Sent, 1)
	l.Latency = round(l.Latency, 1e6)
	return l
}

// round keeps so many steps of each unit. What is not 0 does not become 0.
func round(x, steps float64) float64 {
	if x <= 0 {
		return x
	}
	return max(math.Round(x*steps), 1) / steps
}
