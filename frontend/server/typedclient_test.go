package server_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// TestTypedMethodsHaveRoutes calls each as a viewer, so that the node refuses changes.
func TestTypedMethodsHaveRoutes(t *testing.T) {
	t.Parallel()
	c := newSite(t).As("vic")
	for _, group := range []any{c.VMs(), c.Snapshots(), c.Volumes(), c.Node(), c.Settings(), c.Tasks(), c.Cluster()} {
		v := reflect.ValueOf(group)
		for i := range v.NumMethod() {
			name, method := fmt.Sprintf("%T.%s", group, v.Type().Method(i).Name), v.Method(i)
			text := v1.ActionStart
			if strings.HasPrefix(name, "client.Volumes.") && name != "client.Volumes.CreatePool" {
				text = "main/what?"
			}
			args := []reflect.Value{reflect.ValueOf(t.Context())}
			needed := method.Type().NumIn()
			if method.Type().IsVariadic() {
				needed--
			}
			for len(args) < needed {
				arg := reflect.New(method.Type().In(len(args))).Elem()
				if arg.Kind() == reflect.String {
					arg.SetString(text)
				}
				args = append(args, arg)
			}
			results := method.Call(args)
			if err, failed := results[len(results)-1].Interface().(error); failed {
				var e *v1.Error
				require.ErrorAs(t, err, &e, name)
				require.NotContains(t, e.Found, "nothing at this path", name)
			}
		}
	}
	_, err := c.Volumes().Get(t.Context(), "main/what?")
	require.ErrorContains(t, err, "main/what?", "the name is escaped")
}
