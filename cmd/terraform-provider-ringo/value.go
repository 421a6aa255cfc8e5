package main

import (
	"encoding/json"
	"math/big"

	"github.com/hashicorp/terraform-plugin-go/tftypes"
)

// object is a resource, a nested object or a map. Its values are nil, unknown, string, int64, bool, []any
// or object.
type object map[string]any

// unknown is a value that is known only after the apply.
type unknown struct{}

func asObject(v any) object {
	o, _ := v.(object)
	return o
}

func (o object) text(name string) string {
	s, _ := o[name].(string)
	return s
}

func (o object) number(name string) int64 {
	n, _ := o[name].(int64)
	return n
}

func (o object) flag(name string) bool { return o[name] == true }

func (o object) child(name string) object { return asObject(o[name]) }

// children returns the objects in a list. A null or unknown element gives a nil
// object.
func (o object) children(name string) (all []object) {
	list, _ := o[name].([]any)
	for _, v := range list {
		all = append(all, asObject(v))
	}
	return all
}

// objectAt returns the object at index i of a list, or nil if there is none.
func objectAt(list any, i int) object {
	if all, _ := list.([]any); i < len(all) {
		return asObject(all[i])
	}
	return nil
}

func (o object) texts(name string) (all []string) {
	list, _ := o[name].([]any)
	for _, v := range list {
		s, _ := v.(string)
		all = append(all, s)
	}
	return all
}

func listOf(texts []string) []any {
	all := []any{}
	for _, s := range texts {
		all = append(all, s)
	}
	return all
}

// byJSONKey returns the fields of one of the API's structs.
func byJSONKey(v any) (keys map[string]any) {
	text, _ := json.Marshal(v) // it has come as JSON
	_ = json.Unmarshal(text, &keys)
	return keys
}

// decode converts from the protocol's form. As cannot fail, since the type is checked first.
func decode(v tftypes.Value) any {
	switch t := v.Type(); {
	case !v.IsKnown():
		return unknown{}
	case v.IsNull():
		return nil
	case t.Is(tftypes.String):
		var s string
		_ = v.As(&s)
		return s
	case t.Is(tftypes.Bool):
		var b bool
		_ = v.As(&b)
		return b
	case t.Is(tftypes.Number):
		var f big.Float
		_ = v.As(&f)
		n, _ := f.Int64()
		return n
	case t.Is(tftypes.List{}), t.Is(tftypes.Set{}):
		var items []tftypes.Value
		_ = v.As(&items)
		all := []any{}
		for _, item := range items {
			all = append(all, decode(item))
		}
		return all
	}
	var items map[string]tftypes.Value
	_ = v.As(&items)
	all := object{}
	for name, item := range items {
		all[name] = decode(item)
	}
	return all
}

// encode is the reverse of decode.
func encode(t tftypes.Type, v any) tftypes.Value {
	switch v := v.(type) {
	case unknown:
		return tftypes.NewValue(t, tftypes.UnknownValue)
	case []any:
		items, element := []tftypes.Value{}, tftypes.Type(tftypes.String)
		if list, ok := t.(tftypes.List); ok {
			element = list.ElementType
		}
		for _, item := range v {
			items = append(items, encode(element, item))
		}
		return tftypes.NewValue(t, items)
	case object:
		if v == nil {
			return tftypes.NewValue(t, nil)
		}
		items := map[string]tftypes.Value{}
		if m, ok := t.(tftypes.Map); ok {
			for key, item := range v {
				items[key] = encode(m.ElementType, item)
			}
		} else {
			for name, t := range t.(tftypes.Object).AttributeTypes {
				items[name] = encode(t, v[name])
			}
		}
		return tftypes.NewValue(t, items)
	}
	return tftypes.NewValue(t, v)
}
