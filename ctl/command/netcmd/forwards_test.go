package netcmd

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEditingForwards(t *testing.T) {
	for _, c := range []struct{ args, list, removed, err string }{
		{args: "--add-forward tcp/80=web", list: "tcp/22=web tcp/80=web b=tcp/22=db b=tcp/80=web"},
		{args: "--add-forward tcp/22=web:22", list: "tcp/22=web b=tcp/22=db b=tcp/22=web:22"},
		{args: "--add-forward a=tcp/80=web", list: "tcp/22=web a=tcp/22=web a=tcp/80=web b=tcp/22=db"},
		{args: "--remove-forward tcp/22", list: " b=", removed: "tcp/22=web b=tcp/22=db"},
		{args: "--remove-forward b=tcp/22", list: "tcp/22=web b=", removed: "b=tcp/22=db"},
		{args: "--remove-forward a=tcp/22", list: "tcp/22=web a= b=tcp/22=db", removed: "a=tcp/22=web"},
		{args: "--forward tcp/80=web", list: "tcp/80=web", removed: "tcp/22=web b=tcp/22=db"},
		{args: "--forward b=tcp/80=web", list: "b=tcp/80=web", removed: "b=tcp/22=db"},
		{args: "--remove-forward tcp/23", err: `no forward "tcp/23"`},
		{args: "--add-forward tcp/http=web", err: "--add-forward: found"},
		{args: "--forward tcp/80=web --add-forward tcp/81=web", err: "excludes --add-forward"},
	} {
		flags := setCommand().Flags()
		require.NoError(t, flags.Parse(strings.Fields(c.args)))
		removed, err := editForwards(flags, forwards{"": {"tcp/22=web"}, "b": {"tcp/22=db"}})
		if c.err != "" {
			require.ErrorContains(t, err, c.err)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, c.list, strings.Join(valuesOf(flags, "forward"), " "), c.args)
		require.Equal(t, c.removed, strings.Join(removed, " "), c.args)
	}
}
