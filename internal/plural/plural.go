package plural

import "strconv"

// Of gives "1 volume" or "2 volumes". The noun is one whose plural ends in a single s.
func Of(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return strconv.Itoa(n) + " " + noun
}
