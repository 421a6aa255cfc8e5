package schematest

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
)

// appliedOnUse has the defaults of the numbers and durations that stay 0 in a definition that omits them.
var appliedOnUse = map[string]any{
	"shutdown-timeout": bundle.DefaultShutdownTimeout,
	"disks.burst":      bundle.DefaultBurst,
	"nics.connections": bundle.DefaultConnections,
}

// The page and the provider take a default from the row's comment, so the comment must be true.
func TestStatedDefaultsAreTheParsers(t *testing.T) {
	checked := 0
	for _, k := range readSchema(t) {
		if k.defaultText() == "" {
			continue
		}
		checked++
		omitted, stated := parseWith(k, ""), parseWith(k, k.name+": "+k.defaultText())
		if omitted.Same(stated) {
			continue
		}
		problem := fmt.Sprintf("the default of %s is not %s, as its comment says", k.Path, k.defaultText())
		require.False(t, k.acceptsZero(), problem)
		require.True(t, fieldOf(k, omitted).IsZero(), problem)
		if want, ok := appliedOnUse[k.Path]; ok {
			require.Equal(t, want, fieldOf(k, stated).Interface(), problem)
		}
	}
	require.Greater(t, checked, 30)
}

func TestOnlyAFixedValueIsADefault(t *testing.T) {
	defaults := map[string]string{}
	for _, k := range readSchema(t) {
		defaults[k.Path] = k.defaultText()
	}
	require.Equal(t, "100", defaults["cpu-weight"])
	require.Equal(t, "256K", defaults["console.scrollback"])
	timeout, err := time.ParseDuration(defaults["shutdown-timeout"])
	require.NoError(t, err)
	require.Equal(t, bundle.DefaultShutdownTimeout, timeout)
	for _, path := range []string{"memory-min", "ignore-msrs", "cpuid.baseline", "boot-order", "watchdog"} {
		require.Empty(t, defaults[path], path)
	}
}

// parseWith reads a definition that has nothing but the given text, in the mapping that holds a key.
func parseWith(k key, text string) *bundle.VM {
	text = "{" + text + "}"
	if k.parent != "" {
		if holder(k, new(bundle.VM)).Kind() == reflect.Slice {
			text = "[" + text + "]"
		}
		text = "{" + k.parent + ": " + text + "}"
	}
	return new(bundle.Bundle).SkimVM([]byte(text))
}

// holder returns the field of a VM that holds a nested key.
func holder(k key, v *bundle.VM) reflect.Value {
	for f, value := range reflect.ValueOf(v).Elem().Fields() {
		if element(f.Type) == k.owner {
			return value
		}
	}
	panic("no field of a VM holds " + k.Path)
}

// fieldOf returns the field of a key in a result of parseWith.
func fieldOf(k key, v *bundle.VM) reflect.Value {
	owner := reflect.ValueOf(v)
	if k.parent != "" {
		owner = holder(k, v)
	}
	if owner.Kind() == reflect.Slice {
		owner = owner.Index(0)
	}
	return reflect.Indirect(owner).FieldByIndex(k.field.Index)
}
