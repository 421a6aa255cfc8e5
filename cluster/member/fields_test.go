package member_test

import (
	"cmp"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/internal/release"
)

// laterFields are the fields of the log and the state that release 0.3 drops, by what keeps them unset until the
// upgrade is final. A field stands for all below it.
var laterFields = map[string]string{
	"nothing: no change depends on it":       "state.Policy.level state.Member.logSize state.Describe.logSize",
	"nothing: it is an empty change to them": "state.Change.no-room",
	"VMs get no IDs":                         "state.Change.assign-ids state.VM.key catalog.Holder.label",
	"members report no inventories":          "state.State.inventories state.Change.report state.Change.take-over",
	"state.Processor.At":                     "state.Processor.nested",
	"their keys in config/levels":            "state.VM.nested state.VM.faultTolerant state.VM.secondarySite state.VM.cpuClaim",
	"reportAllocatable checks the level":     "state.Member.localCPUs state.SetAllocatable.localCPUs",
	"only fault-tolerant VMs have them":      "state.Change.secondary state.VM.secondaries state.VM.dropped state.VM.promoted",
	"suspending HA is refused":               "state.Change.suspend state.State.suspension state.Register.former",
	"a running VM cannot change its HA":      "state.Change.runs-on",
	"migration.Options.SharesStorage":        "catalog.Acquire.frozen",
	"only local pools have them":             "catalog.Grant.Avoid catalog.Update.holder catalog.SizeLUN.copies",
	"encrypted pools are refused":            "catalog.Change.editUnlock catalog.Pool.encryption catalog.Description.key",
	"evacuations are refused":                "catalog.Change.mark catalog.Change.replaced catalog.LUN.state catalog.LUN.successor catalog.LUN.toMove",
	"renaming and unsealing are refused":     "catalog.Edit.rename catalog.Edit.unseal",
	"repairs check the level":                "catalog.Update.placeLeg catalog.Update.keepCopies",
	"volumes get no checksums":               "catalog.Description.checksums catalog.Update.checksums",
	"pools are not scrubbed":                 "catalog.Change.integrity catalog.Pool.integrity catalog.Update.scrub catalog.Volume.scrub",
	"no volume is embedded":                  "catalog.Volume.embedded catalog.Content.embedded catalog.Update.replaces catalog.Acquire.inTrash",
	"owners send whole reports":              "catalog.Content.sameLists",
	"damage is not reported to the others":   "catalog.Change.damage catalog.LUN.errors catalog.Volume.damaged",
	"members do not restart live":            "state.Register.succeeds",
	"adoptions are not marked":               "catalog.Volume.unreported",
}

// fieldSet has names of the form package.Type.jsonName.
type fieldSet map[string]bool

// releasedFields reads the fields that release 0.3 had. Each line of the file has a type, then its fields.
func releasedFields(t *testing.T) fieldSet {
	text, err := os.ReadFile("testdata/fields-0.3")
	require.NoError(t, err)
	all := fieldSet{}
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		for _, name := range words[1:] {
			all[words[0]+"."+name] = true
		}
	}
	return all
}

// addUnknown adds the fields of v that known lacks, as true if any instance is set. It looks into the types of
// nil pointers and empty lists too.
func (s fieldSet) addUnknown(v reflect.Value, known fieldSet) {
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			v = reflect.New(v.Type().Elem())
		}
		s.addUnknown(v.Elem(), known)
	case reflect.Slice, reflect.Array, reflect.Map:
		s.addUnknown(reflect.Zero(v.Type().Elem()), known)
		for _, element := range v.Seq2() {
			s.addUnknown(element, known)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			f := v.Type().Field(i)
			tag, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			switch name := v.Type().String() + "." + cmp.Or(tag, f.Name); {
			case !f.IsExported() && !f.Anonymous || tag == "-":
			case known[name]:
				s.addUnknown(v.Field(i), known)
			default:
				s[name] = s[name] || !v.Field(i).IsZero()
			}
		}
	}
}

func TestEachLaterFieldOfTheLogHasAGuard(t *testing.T) {
	found, known := fieldSet{}, releasedFields(t)
	found.addUnknown(reflect.ValueOf(state.State{}), known)
	found.addUnknown(reflect.ValueOf(state.Change{}), known)
	guarded := strings.Fields(strings.Join(slices.Collect(maps.Values(laterFields)), " "))
	require.ElementsMatch(t, guarded, slices.Collect(maps.Keys(found)), "keep a new field unset below its level, and list it in laterFields")
}

func TestLaterFieldsWaitForTheFinalization(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, known := newRack(t), releasedFields(t)
		a, b := r.add("a"), r.add("b")
		defer cutAll(a, b)
		requireUnset := func(when string) {
			found := fieldSet{}
			require.NoError(t, a.View(func(v agent.View) { found.addUnknown(reflect.ValueOf(v.State), known) }))
			maps.DeleteFunc(found, func(_ string, set bool) bool { return !set })
			delete(found, "state.Member.logSize")
			require.Equal(t, fieldSet{"state.Policy.level": true}, found, when)
		}
		a.Node.Config.Store().FollowLevel(release.Level03)
		require.NoError(t, a.Create("office"))
		requireUnset("in a new cluster")
		time.Sleep(5 * time.Second)
		_, err := a.Invite(t.Context(), state.Member{Name: "b", Processor: b.Offer()})
		require.NoError(t, err)
		requireUnset("after an invitation")
		b.join(t, a)
		require.NoError(t, b.Define(t.Context(), state.VM{Name: "web", Definition: web, On: true}))
		require.NoError(t, a.Node.Pools.Cluster().CreatePool(t.Context(), "shared", 2))
		time.Sleep(10 * time.Second)
		requireUnset("with two members, a VM and a pool")

		require.NoError(t, a.Finalize(t.Context()))
		time.Sleep(2 * time.Second)
		for _, name := range []string{"a", "b"} {
			require.Contains(t, a.Processors().Offers[name].Nested, "svm", name)
		}
	})
}
