package member

import (
	"fmt"
	"strings"
	"time"

	"ringo/cluster/core/state"
)

// announceTime is how long a member that has just joined or started may take to announce its features.
const announceTime = 3 * time.Second

// require fails unless all members know a feature. lack ends the error: what an earlier version cannot do.
func (s *session) require(feature, lack string) error {
	var old []string
	for end := time.Now().Add(announceTime); ; time.Sleep(20 * time.Millisecond) {
		s.host.view(func(st *state.State) { old = st.Lacking(feature) })
		if len(old) == 0 {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("%w runs on %s, or did when that was last up, and %s", ErrEarlierVersion, strings.Join(old, ", "), lack)
		}
	}
}
