package settings

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const base = `# The office's node.
node:
  name: office
  console: {escape: "^]"}
vms:
  # the shop
  - name: web
    memory: 256M # enough
    kernel: vmlinuz
  - {name: mail, memory: 128M, kernel: vmlinuz}
`

func tree(t *testing.T, text string) *Tree {
	t.Helper()
	tr, err := Read([]byte(text))
	require.NoError(t, err)
	return tr
}

func text(t *testing.T, tr *Tree) string {
	t.Helper()
	b, err := tr.Text()
	require.NoError(t, err)
	return string(b)
}

func TestChange(t *testing.T) {
	tr := tree(t, base)
	got, err := tr.Get("vms", "mail")
	require.NoError(t, err)
	require.Equal(t, "{name: mail, memory: 128M, kernel: vmlinuz}\n", string(got))
	got, err = tr.Get("vms", "none")
	require.NoError(t, err)
	require.Nil(t, got)

	require.NoError(t, tr.Put("vms", "mail", []byte("name: mail\nmemory: 1G\nkernel: vmlinuz\n")))
	require.NoError(t, tr.Put("networks", "lan", []byte("name: lan")))
	require.True(t, tr.Delete("vms", "web"))
	require.False(t, tr.Delete("vms", "web"))
	require.Equal(t, `# The office's node.
node:
  name: office
  console: {escape: "^]"}
vms:
- name: mail
  memory: 1G
  kernel: vmlinuz
networks:
- name: lan
`, text(t, tr))

	require.ErrorIs(t, tr.Put("vms", "x", []byte("- x")), ErrText)
	require.ErrorIs(t, tr.Put("vms", "x", []byte("{")), ErrText)
	require.NoError(t, tree(t, "").Put("vms", "x", []byte("name: x")))
}

func TestMerge(t *testing.T) {
	const mail = "{name: mail, memory: 128M, kernel: vmlinuz}"
	vms := func(list string) string { return "vms: [" + list + "]" }
	for _, c := range []struct {
		what, base, node, bundle, want string
		differs                        []Difference
	}{
		{"nothing has changed", base, base, base, base, nil},
		{"the bundle adds", vms(""), vms(""), vms(mail), vms(mail), nil},
		{"the bundle changes", vms("{name: a, x: 1}"), vms("{name: a, x: 1}"), vms("{name: a, x: 2}"), vms("{name: a, x: 2}"), nil},
		{"the bundle deletes", vms(mail), vms(mail), vms(""), vms(""), nil},
		{"the node adds", vms(""), vms(mail), vms(""), vms(mail), []Difference{{"vms mail", false}}},
		{"the node changes", vms("{name: a, x: 1}"), vms("{name: a, x: 2}"), vms("{name: a, x: 1}"), vms("{name: a, x: 2}"), []Difference{{"vms a", false}}},
		{"the node deletes", vms(mail), vms(""), vms(mail), vms(""), []Difference{{"vms mail", false}}},
		{"both change", vms("{name: a, x: 1}"), vms("{name: a, x: 2}"), vms("{name: a, x: 3}"), vms("{name: a, x: 2}"), []Difference{{"vms a", true}}},
		{"both change alike", vms("{name: a, x: 1}"), vms("{name: a, x: 2}"), vms("{x: 2, name: 'a'}"), vms("{name: a, x: 2}"), nil},
		{"each changes one", vms("{name: a, x: 1}, {name: b, x: 1}"), vms("{name: a, x: 2}, {name: b, x: 1}"), vms("{name: a, x: 1}, {name: b, x: 2}"),
			vms("{name: a, x: 2}, {name: b, x: 2}"), []Difference{{"vms a", false}}},
		{"settings of the node key by key", "node: {name: a, loglevel: info}", "node: {name: a, loglevel: debug}", "node: {name: b, loglevel: info}",
			"node: {name: b, loglevel: debug}", []Difference{{"node.loglevel", false}}},
		{"a part that is new on the node", "", "node: {console: {escape: ^A}}", "node: {name: a}",
			"node: {name: a, console: {escape: ^A}}", []Difference{{"node.console", false}}},
		{"a bundle without VMs", vms(mail), vms(mail + ", {name: new}"), "", vms("{name: new}"), []Difference{{"vms new", false}}},
	} {
		t.Run(c.what, func(t *testing.T) {
			got, differs := Merge(tree(t, c.base), tree(t, c.node), tree(t, c.bundle))
			require.Equal(t, c.differs, differs)
			want := tree(t, c.want)
			require.True(t, equal(want.top, got.top), "%s", text(t, got))
		})
	}
}

func TestMergeKeepsComments(t *testing.T) {
	got, _ := Merge(tree(t, base), tree(t, base), tree(t, base))
	require.Contains(t, text(t, got), "# the shop")
	require.Contains(t, text(t, got), "# enough")
	require.Contains(t, text(t, got), "# The office's node.")
}

func TestSame(t *testing.T) {
	a := func(s string) *Tree { return tree(t, "x: "+s) }
	require.True(t, equal(a("{a: 1, b: [x, y]}").top, a("\n  b: ['x', \"y\"]\n  a: 1").top))
	for _, pair := range [][2]string{{"1", "'1'"}, {"[a, b]", "[b, a]"}, {"[a, b]", "[ab]"}, {"[[a], b]", "[[a, b]]"}, {"a;b", "a%2b"}, {"", "''"}} {
		require.False(t, equal(a(pair[0]).top, a(pair[1]).top), "%v", pair)
	}
}
