package vmid

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// Identity is what a VM keeps through renames, migrations and changes of its protection. It is stored as it is,
// beside the definition.
//
// With an ID it is a list of words KEY=VALUE, such as "id=K4... former=web,www". A word of an unknown key is kept.
//
// Without an ID it is a mark, as releases up to 0.4 have stored it. A VM got a random mark if an earlier VM of its name
// might have left snapshots, and otherwise an empty one.
type Identity string

// The keys of an Identity. They are stored, so they never change.
const (
	keyID        = "id"
	keyFormer    = "former"
	keyAdopted   = "adopted"
	keyClaimName = "claim"
	keyClaimMark = "mark"
	keyClaimUUID = "uuid"
	keyClaimTime = "at"
)

// MaxFormerNames is how many former names a VM can have. None is ever dropped, since snapshots and backups are
// filed under them.
const MaxFormerNames = 64

// Claim describes a VM at the time when it got its ID. It decides which snapshots, backups and replicas without an ID
// belong to the VM. A VM that was created with an ID has no claim, and so inherits nothing.
type Claim struct {
	Name string
	Mark string
	UUID string // empty if the definition had none
	Time time.Time
}

// Identity returns the identity of a new VM.
func (id ID) Identity() Identity { return Identity(keyID + "=" + string(id)) }

// ID returns the VM's ID, or "".
func (x Identity) ID() ID { return ID(x.value(keyID)) }

// Assign gives an ID and a claim to a VM that has none. A mark becomes the ID, and otherwise the VM gets id.
func (x Identity) Assign(id ID, name, uuid string, now time.Time) Identity {
	if x.ID() != "" {
		return x
	}
	if ID(x).Valid() {
		id = ID(x)
	}
	return id.WithClaim(Claim{Name: name, Mark: string(x), UUID: uuid, Time: now})
}

// WithClaim returns the identity of a VM that has existed without an ID.
func (id ID) WithClaim(c Claim) Identity { return id.Identity().withClaim(c) }

func (x Identity) withClaim(c Claim) Identity {
	x = x.with(keyClaimName, c.Name)
	x = x.with(keyClaimMark, c.Mark)
	x = x.with(keyClaimUUID, strings.ToLower(c.UUID))
	return x.with(keyClaimTime, strconv.FormatInt(c.Time.Unix(), 10))
}

// Resume returns the identity of a VM that gets its ID back, after it has gone by a mark. now describes the VM. It
// becomes the claim, unless the VM has one that covers the snapshots which were taken meanwhile.
func (x Identity) Resume(now Claim) Identity {
	switch {
	case x.Claim().Name == "" || string(x.Mark(now.Name)) != now.Mark:
		return x.withClaim(now)
	case now.Mark != "": // another VM may have had the name in the claim meanwhile
		return x.Narrowed()
	}
	return x
}

// Narrowed returns an identity whose claim covers no snapshots, but still the backups and the replicas.
func (x Identity) Narrowed() Identity { return x.with(keyClaimMark, string(x.ID())) }

// Claim returns the VM's claim. Its Name is empty if there is none.
func (x Identity) Claim() Claim {
	name := x.value(keyClaimName)
	if name == "" {
		return Claim{}
	}
	seconds, _ := strconv.ParseInt(x.value(keyClaimTime), 10, 64)
	return Claim{Name: name, Mark: x.value(keyClaimMark), UUID: x.value(keyClaimUUID), Time: time.Unix(seconds, 0)}
}

// Mark returns the identity that a VM of this name has below level 0.5. With it, the VM owns the snapshots with its
// ID, and those that it claims under that name.
func (x Identity) Mark(name string) Identity {
	switch claim := x.Claim(); {
	case x.ID() == "":
		return x
	case claim.Name == name && claim.Mark == "":
		return ""
	}
	return Identity(x.ID())
}

// IsUnmarked reports whether the VM has an empty mark, or had one when it got its ID. Such a VM owns all snapshots
// without an ID that were taken under that name.
func (x Identity) IsUnmarked() bool {
	claim := x.Claim()
	return x == "" || claim.Name != "" && claim.Mark == ""
}

// Former returns the VM's former names, the oldest first.
func (x Identity) Former() []string { return x.list(keyFormer) }

// Names returns the present name of the VM, and then its former names, the newest first.
func (x Identity) Names(present string) []string {
	names := append(x.Former(), present)
	slices.Reverse(names)
	return names
}

// Renamed returns the identity after a rename. A VM without an ID remembers no names.
func (x Identity) Renamed(from, to string) Identity {
	if x.ID() == "" || from == to {
		return x
	}
	former := slices.DeleteFunc(x.Former(), func(name string) bool { return name == from || name == to })
	return x.with(keyFormer, strings.Join(append(former, from), ","))
}

// Shortened drops the oldest former names until the identity has at most size bytes, or none is left.
func (x Identity) Shortened(size int) Identity {
	for former := x.Former(); len(x) > size && len(former) > 0; {
		former = former[1:]
		x = x.with(keyFormer, strings.Join(former, ","))
	}
	if len(x) > size {
		return x.with(keyAdopted, "")
	}
	return x
}

// Matches reports whether a record, such as a task, is about the VM with this identity and this present name. A record
// without an ID belongs to the VM that had its name when it got its ID.
func (x Identity) Matches(name string, record Ref) bool {
	switch {
	case x.ID() == "":
		return record.Name == name
	case record.ID != "":
		return record.ID == x.ID()
	}
	return record.Name != "" && record.Name == x.Claim().Name
}

// Label is what a snapshot records about the VM of which it was taken.
type Label struct {
	Name string
	// Identity is the VM's ID if IsID is set, and otherwise its mark.
	Identity string
	IsID     bool
}

func (l Label) word() string { return l.Name + ":" + l.Identity }

// Owns reports whether a snapshot that is filed under one of the VM's names belongs to the VM.
func (x Identity) Owns(l Label) bool {
	id := x.ID()
	if id == "" {
		return x == "" || string(x) == l.Identity
	}
	if string(id) == l.Identity || slices.Contains(x.list(keyAdopted), l.word()) {
		return true
	}
	claim := x.Claim()
	return !l.IsID && claim.Name == l.Name && (claim.Mark == "" || claim.Mark == l.Identity)
}

// Adopting returns an identity that also owns the snapshots with a label.
func (x Identity) Adopting(l Label) Identity {
	switch {
	case x.ID() == "":
		return ""
	case x.Owns(l) || strings.ContainsAny(l.word(), " ,"): // no release writes such a label
		return x
	}
	return x.with(keyAdopted, strings.Join(append(x.list(keyAdopted), l.word()), ","))
}

// MayBeTwins reports whether two VMs are, or may be, copies of one VM. Without IDs, any namesakes may be. Two VMs that
// got their IDs as namesakes with one UUID still may be, until one of them is renamed.
func MayBeTwins(name string, x Identity, otherName string, other Identity) bool {
	if x.ID() == "" || other.ID() == "" {
		return name == otherName
	}
	if x.ID() == other.ID() {
		return true
	}
	a, b := x.Claim(), other.Claim()
	return name == otherName && a.Name == name && b.Name == name && a.UUID == b.UUID
}

// value returns the value of a key, or "".
func (x Identity) value(key string) string {
	for word := range strings.FieldsSeq(string(x)) {
		if k, value, ok := strings.Cut(word, "="); ok && k == key {
			return value
		}
	}
	return ""
}

func (x Identity) list(key string) []string {
	if value := x.value(key); value != "" {
		return strings.Split(value, ",")
	}
	return nil
}

// with sets a key. An empty value removes it.
func (x Identity) with(key, value string) Identity {
	words := slices.DeleteFunc(strings.Fields(string(x)), func(word string) bool { return strings.HasPrefix(word, key+"=") })
	if value != "" {
		words = append(words, key+"="+value)
	}
	return Identity(strings.Join(words, " "))
}
