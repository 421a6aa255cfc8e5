package v1

import (
	"net/url"
	"time"
)

// Boots lists the boots whose logs a node has.
type Boots struct {
	Boots    []NodeBoot `json:"boots" doc:"the oldest first"`
	Warnings []string   `json:"warnings,omitempty" doc:"why the log is not stored"`
}

// NodeBoot describes the log of one boot of a node.
type NodeBoot struct {
	Offset  int       `json:"offset" doc:"0 is the current boot, -1 the one before"`
	First   time.Time `json:"first" doc:"time of the first entry that is kept"`
	Last    time.Time `json:"last" doc:"time of the last one"`
	Entries uint64    `json:"entries" doc:"how many are kept"`
	Missing uint64    `json:"missing,omitempty" doc:"how many were overwritten, or came too fast to be stored"`
	End     string    `json:"end" enum:"running,shutdown,unexpected" doc:"unexpected: a crash, a reset or a power cut"`
}

// LogQuery selects entries of the stored log.
type LogQuery struct {
	Boot   string    `query:"boot" maxLength:"12" doc:"0 is the current boot, -1 the one before. Default: all"`
	Since  time.Time `query:"since" doc:"only entries from this time on"`
	Until  time.Time `query:"until" doc:"only entries up to this time"`
	Level  string    `query:"level" enum:"debug,info,warn,error" doc:"the lowest level to include"`
	Before string    `query:"before" maxLength:"48" doc:"the value of earlier in the last answer"`
}

// Encode returns the query of a URL.
func (q LogQuery) Encode() string {
	all := url.Values{}
	for key, text := range map[string]string{"boot": q.Boot, "level": q.Level, "before": q.Before} {
		if text != "" {
			all.Set(key, text)
		}
	}
	for key, t := range map[string]time.Time{"since": q.Since, "until": q.Until} {
		if !t.IsZero() {
			all.Set(key, t.UTC().Format(time.RFC3339Nano))
		}
	}
	return all.Encode()
}

// LogPage has the newest entries that match a LogQuery.
type LogPage struct {
	Entries  []LogEntry `json:"entries" doc:"the oldest first"`
	Earlier  string     `json:"earlier,omitempty" doc:"earlier entries match too; pass this as before to get them"`
	Warnings []string   `json:"warnings,omitempty" doc:"what the answer lacks, and why"`
}
