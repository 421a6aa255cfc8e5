package bundle

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"ringo/internal/lazyregexp"
)

// MaxBackupNotes is the length of a backup's notes, in bytes.
const MaxBackupNotes = 1024

// BackupSummary says after which runs a job sends a summary. The zero value means never.
type BackupSummary string

// The values of a job's summary.
const (
	SummaryAlways    BackupSummary = "always"
	SummaryOnFailure BackupSummary = "on-failure"
)

var (
	notesPlaceholders = []string{"{{vm}}", "{{tags}}", "{{job}}", "{{node}}", "{{cluster}}"}
	anyPlaceholder    = lazyregexp.New(`\{\{[^{}]*\}\}`)
)

// CheckBackupNotes fails for a text that cannot be the notes of a backup.
func CheckBackupNotes(text string) error {
	isControl := func(r rune) bool { return unicode.IsControl(r) && r != '\n' && r != '\t' }
	switch {
	case len(text) > MaxBackupNotes:
		return fmt.Errorf("found %d bytes, at most %d are allowed", len(text), MaxBackupNotes)
	case !utf8.ValidString(text) || strings.ContainsFunc(text, isControl):
		return fmt.Errorf("found %s, expected UTF-8 without control characters", quote(text))
	}
	return nil
}

// NotesValues are what the placeholders in a job's notes stand for.
type NotesValues struct {
	VM, Node, Cluster string
	Tags              []string
}

// NotesFor returns the notes of one backup of a job. They are cut if the values make them too long.
func (j *BackupJob) NotesFor(v NotesValues) string {
	text := strings.NewReplacer(
		"{{vm}}", v.VM, "{{tags}}", strings.Join(v.Tags, ", "), "{{job}}", j.Name, "{{node}}", v.Node, "{{cluster}}", v.Cluster,
	).Replace(j.Notes)
	return strings.ToValidUTF8(text[:min(len(text), MaxBackupNotes)], "")
}

func (f field) notesTemplate() string {
	text := f.text("a text")
	if err := CheckBackupNotes(text); err != nil {
		f.problem(ErrValue, "%v", err)
		return ""
	}
	for _, found := range anyPlaceholder.FindAllStringSubmatch(text, -1) {
		if !slices.Contains(notesPlaceholders, found[0]) {
			f.problem(ErrValue, "found %s, expected one of %s", quote(found[0]), strings.Join(notesPlaceholders, ", "))
			return ""
		}
	}
	return text
}

func (f field) backupSummary() BackupSummary {
	if when := choice(f, "never", SummaryOnFailure, SummaryAlways); when != "never" {
		return when
	}
	return ""
}

// checkSummary refuses receivers that would never get a job's summary.
func (f field) checkSummary(b *Bundle, j *BackupJob, lines map[string]int) {
	if j.Summary == "" {
		f.refuse(lines, "it has no effect without summary", "summary-to")
		return
	}
	f.d.later = append(f.d.later, func() {
		for _, name := range j.SummaryTo {
			if !slices.ContainsFunc(b.Receivers, func(r Receiver) bool { return r.Name == name && r.Heartbeat == "" }) {
				f.refuse(lines, "the job "+j.Name+" sends its summary to "+name+", which is no mail or webhook receiver", "summary-to")
			}
		}
	})
}
