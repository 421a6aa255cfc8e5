package main

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/resource/schema"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"ringo/api/bundle"
)

// kind is the type of an attribute.
type kind int

const (
	kindText     kind = iota
	kindSize          // a text such as 2G; "" is 0
	kindDuration      // a text such as 90s
	kindNumber
	kindBool
	kindList    // of texts
	kindSet     // of texts
	kindObject  // null if it is absent
	kindMap     // of objects
	kindObjects // a list of objects
)

// mode says who decides an attribute's value.
type mode int

const (
	optional   mode = iota // omitted: the default, also if the node has something else
	required               // never omitted
	unmanaged              // omitted: what the node has
	createOnly             // used at creation; a later change plans nothing
	local                  // steers the provider, and is stored only in the state
	writeOnly              // is in no plan and no state
	output                 // read from the node, and kept by an update
	volatile               // read from the node, and unknown until an update is done
)

// field is an attribute of a resource.
type field struct {
	name, about string
	kind        kind
	mode        mode
	key         string              // in ringo.yaml and the API, if it is not the name with hyphens
	indirect    bool                // it has no key: the backend reads and writes it itself
	initial     any                 // the default, if it is not the zero value
	implied     any                 // the node's value for an omitted key, if it is not the zero value; the attribute is then always written
	least, most int64               // the range of a number, unless most is 0
	canonical   func(string) string // maps equivalent spellings to one; nil: bundle.Trim
	sensitive   bool
	replaces    bool    // a change replaces the resource
	fields      []field // the fields of an object, or of each object in a map or a list
}

func (f *field) apiKey() string { return cmp.Or(f.key, strings.ReplaceAll(f.name, "_", "-")) }

// zero is the value of a key that the node leaves out.
func (f *field) zero() any {
	switch f.kind {
	case kindText, kindSize, kindDuration:
		return ""
	case kindNumber:
		return int64(0)
	case kindBool:
		return false
	case kindList, kindSet, kindObjects:
		return []any{}
	case kindMap:
		return object{}
	}
	return nil
}

// normalized returns the canonical form of a known value that is no object.
func (f *field) normalized(v any) any {
	switch v := v.(type) {
	case string:
		if n, err := bundle.ParseSize(bundle.Trim(v)); f.kind == kindSize && err == nil {
			return formatSize(n)
		}
		if d, err := time.ParseDuration(bundle.Trim(v)); f.kind == kindDuration && err == nil {
			return d.String()
		}
		if f.canonical != nil {
			return f.canonical(v)
		}
		return bundle.Trim(v)
	case []any:
		all := []any{}
		for _, item := range v {
			all = append(all, f.normalized(item))
		}
		if f.kind == kindSet {
			slices.SortFunc(all, func(a, b any) int {
				x, _ := a.(string)
				y, _ := b.(string)
				return cmp.Compare(x, y)
			})
			all = slices.Compact(all)
		}
		return all
	}
	return v
}

func formatSize(n uint64) string {
	if n == 0 {
		return ""
	}
	return bundle.FormatSize(n)
}

// fromAPI reads the fields that have a key from one of the API's structs, or from a map by key.
func fromAPI(fields []field, v any) object {
	keys, o := byJSONKey(v), object{}
	for _, f := range fields {
		if f.indirect {
			continue
		}
		switch v := valueAt(keys, f.apiKey()).(type) {
		case nil:
			o[f.name] = f.implied
			if f.implied == nil {
				o[f.name] = f.zero()
			}
		case float64:
			o[f.name] = f.fromNumber(v)
		default:
			o[f.name] = v
		}
	}
	return o
}

// valueAt returns the value of a key, which may be nested as in console.device.
func valueAt(keys map[string]any, path string) any {
	outer, inner, nested := strings.Cut(path, ".")
	if !nested {
		return keys[path]
	}
	section, _ := keys[outer].(map[string]any)
	return valueAt(section, inner)
}

// fromNumber converts a number of the API, which has sizes in bytes and durations in seconds.
func (f *field) fromNumber(n float64) any {
	switch f.kind {
	case kindSize:
		return formatSize(uint64(n))
	case kindDuration:
		return time.Duration(math.Round(n * float64(time.Second))).String()
	}
	return int64(n)
}

func attributes(fields []field) map[string]schema.Attribute {
	all := map[string]schema.Attribute{}
	for _, f := range fields {
		all[f.name] = f.attribute()
	}
	return all
}

func (f *field) attribute() schema.Attribute {
	must := f.mode == required
	may := !must && f.mode != output && f.mode != volatile
	computed := !must && f.mode != local && f.mode != writeOnly
	switch f.kind {
	case kindNumber:
		return schema.Int64Attribute{Description: f.about, Required: must, Optional: may, Computed: computed}
	case kindBool:
		return schema.BoolAttribute{Description: f.about, Required: must, Optional: may, Computed: computed}
	case kindList:
		return schema.ListAttribute{Description: f.about, Required: must, Optional: may, Computed: computed, ElementType: types.StringType}
	case kindSet:
		return schema.SetAttribute{Description: f.about, Required: must, Optional: may, Computed: computed, ElementType: types.StringType}
	case kindObject:
		return schema.SingleNestedAttribute{Description: f.about, Optional: true, Attributes: attributes(f.fields)}
	case kindObjects:
		return schema.ListNestedAttribute{Description: f.about, Optional: true, Computed: true, NestedObject: schema.NestedAttributeObject{Attributes: attributes(f.fields)}}
	case kindMap:
		return schema.MapNestedAttribute{Description: f.about, Optional: true, Computed: true, NestedObject: schema.NestedAttributeObject{Attributes: attributes(f.fields)}}
	}
	secret := f.mode == writeOnly
	return schema.StringAttribute{Description: f.about, Required: must, Optional: may, Computed: computed, WriteOnly: secret, Sensitive: secret || f.sensitive}
}
