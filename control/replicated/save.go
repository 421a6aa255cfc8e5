package replicated

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"ringo/api/errcode"
)

// minAppended is how many bytes of changes a packed text takes at least, before it is packed anew.
const minAppended = 32 << 10

// storedText is the packed text that the storage has. It is empty if the next save must pack all entries.
type storedText struct {
	all    []byte
	packed int // the length without the appended changes
}

// mustStore reports whether this node stores an entry at once. old is the one that it replaces, or nil. The caller holds
// t.mu.
func (t *Tables) mustStore(e, old *Entry) bool {
	switch {
	case t.classic || e.Node == t.cfg.Node:
		return true
	case t.fleeting[e.Table]: // a stored value would come back once its deletion is forgotten
		return old != nil && old.Value != nil && (old.stored || old.sequence <= t.packed)
	}
	return e.Amends == 0 || old == nil || old.base() != e.Amends
}

// requireSave has the next save write the text, although no entry has changed. The caller holds t.mu.
func (t *Tables) requireSave() {
	t.sequence++
	t.due = t.sequence
}

// saveAmendments has the next save store the amendments of a node that no longer answers, since it may never come
// back with them. The caller holds t.mu.
func (t *Tables) saveAmendments(node string) {
	for e := range t.entries() {
		if e.Node == node && e.Amends != 0 {
			t.unsaved[e.key()] = e
			t.requireSave()
		}
	}
}

// save stores the tables if they have changed. The result is a warning if they will not outlast a restart.
func (t *Tables) save() (warnings []string) {
	var done bool
	t.locked(func() { done = t.saved >= t.due })
	if done {
		return nil
	}
	sequence, err := t.hand()
	if err == nil {
		err = t.cfg.Storage.Flush()
	}
	if err != nil {
		return []string{fmt.Sprintf("node %s forgets the change when it restarts, until another node tells it again: %v", t.cfg.Node, err)}
	}
	t.locked(func() { t.saved = max(t.saved, sequence) })
	return nil
}

// hand gives the present text to the storage.
func (t *Tables) hand() (sequence uint64, err error) {
	t.saving.Lock()
	defer t.saving.Unlock()
	var text []byte
	room := t.cfg.Storage.Capacity() / 4 // the storage adds a third for base64
	if t.isClassic() {
		text, sequence = t.classicText()
	} else {
		text, sequence = t.packedText(room)
	}
	if uint64(len(text)) > room {
		t.text = storedText{}
		return 0, errcode.NoSpace.Errorf("node.state has no room for %d KiB of replicated tables", len(text)>>10)
	}
	t.cfg.Storage.SetTables(text)
	return sequence, nil
}

// classicText returns all entries in JSON. The caller holds t.saving.
func (t *Tables) classicText() (text []byte, sequence uint64) {
	t.text = storedText{}
	t.locked(func() { clear(t.unsaved) })
	all, sequence := t.since(0)
	text, _ = json.Marshal(all) // it cannot fail
	return text, sequence
}

// packedText appends the unsaved entries to the text. It packs all entries anew once the appended ones have half the
// size of the packed ones, so a change costs three times its size on average. The caller holds t.saving.
func (t *Tables) packedText(room uint64) (text []byte, sequence uint64) {
	var changes, all []*Entry
	t.locked(func() {
		changes, sequence = slices.Collect(maps.Values(t.unsaved)), t.sequence
		t.unsaved = map[key]*Entry{}
	})
	if text = t.text.all; text != nil {
		for _, e := range changes {
			text = appendEntry(text, e)
		}
		if len(text)-t.text.packed <= max(t.text.packed/2, minAppended) && uint64(len(text)) <= room {
			t.text.all = text
			return text, sequence
		}
	}
	var horizon int64
	t.locked(func() {
		all, horizon = slices.Collect(t.entries()), t.horizon
		t.packed = t.sequence
	})
	slices.SortFunc(all, byWriter) // similar neighbours compress well
	text = pack(all, horizon)
	t.text = storedText{text, len(text)}
	return text, sequence
}
