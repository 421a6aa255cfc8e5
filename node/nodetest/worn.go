package nodetest

import (
	"time"

	"ringo/storage/block"
)

// WornDisk has the SMART data of a worn SSD, a latency of 2 ms and 3 failed requests.
type WornDisk struct{ block.Disk }

// Health implements block.HealthReader.
func (WornDisk) Health() (block.Health, error) {
	return block.Health{Wear: 93, Attributes: []block.Attribute{
		{Name: block.AttrTemperature, Value: 41, ID: 194, Normalized: 59, Worst: 48}, {Name: block.AttrHours, Value: 30_000, ID: 9, Normalized: 66, Worst: 66},
		{Name: block.AttrWear, Value: 93},
	}}, nil
}

// Counters implements block.Metered.
func (WornDisk) Counters() block.Counters {
	return block.Counters{Requests: 500, Errors: 3, Samples: 10, Sampled: 20 * time.Millisecond}
}
