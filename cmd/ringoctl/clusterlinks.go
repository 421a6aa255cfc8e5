package main

import (
	"fmt"
	"io"
	"slices"
	"time"

	"ringo/api/v1"
)

// maxLinks is how many links are all printed. If there are more, only the unhealthy ones are.
const maxLinks = 60

// writeLinks prints how the nodes of a cluster reach each other.
func writeLinks(out io.Writer, all []v1.Link, now time.Time) error {
	if len(all) == 0 {
		return nil
	}
	shown, good := all, 0
	if len(all) > maxLinks {
		shown = slices.DeleteFunc(slices.Clone(all), func(l v1.Link) bool { return l.State == v1.LinkUp && l.Loss == 0 })
		good = len(all) - len(shown)
	}
	fmt.Fprintln(out)
	if len(shown) > 0 {
		err := writeTable(out, func(row func(...any)) {
			row("LINK", "TO", "ADDRESS", "NETWORK", "STATE", "RTT", "JITTER", "LOSS", "FOR")
			for i := range shown {
				l := &shown[i]
				trip, jitter, loss := "", "", ""
				if l.State == v1.LinkUp {
					trip, jitter, loss = fmt.Sprintf("%.1f ms", l.RoundTrip), fmt.Sprintf("%.1f ms", l.Jitter), fmt.Sprintf("%.0f%%", l.Loss)
				}
				row(l.Node, l.Peer, l.Address, l.Network, l.State, trip, jitter, loss, span(now.Sub(l.Since).Seconds()))
			}
		})
		if err != nil {
			return err
		}
	}
	if good > 0 {
		_, err := fmt.Fprintf(out, "%d links are up and lose nothing; -o json lists them\n", good)
		return err
	}
	return nil
}
