package cli

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// ParseLength parses the value of a flag as a positive duration. It also
// accepts days, such as 30d.
func ParseLength(flag, value string) (time.Duration, error) {
	d, err := time.ParseDuration(value)
	if days, wrong := strconv.ParseUint(strings.TrimSuffix(value, "d"), 10, 16); wrong == nil && strings.HasSuffix(value, "d") {
		d, err = time.Duration(days)*24*time.Hour, nil
	}
	if err != nil || d <= 0 {
		return 0, fmt.Errorf("%w: %s: found %q, expected a time such as 30m, 4h or 7d", ErrUsage, flag, value)
	}
	return d, nil
}
