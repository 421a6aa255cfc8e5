package install

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/network"
	"ringo/node/store"
)

// ErrRefused says that an installation cannot be done as it was asked for.
var ErrRefused = errcode.Invalid.New("cannot install", "")

// Placeholder is the bundle of a machine that has none: it asks for an address on each NIC.
func Placeholder(nics []network.NIC) (*bundle.Bundle, error) {
	text := "networks:\n"
	for _, n := range nics {
		text += fmt.Sprintf("  - {name: %[1]s, uplinks: [%[1]s], addresses: [dhcp]}\n", n.Name)
	}
	data, err := archive([]bundle.File{{Name: bundle.ConfigName, Data: []byte(text)}})
	if err != nil {
		return nil, err
	}
	return bundle.Parse(data)
}

// IsPlaceholder reports whether a bundle is that, with whatever settings.
func IsPlaceholder(b *bundle.Bundle) bool { return b.Keys() == nil && len(b.Files()) == 1 }

// DropPlaceholders deletes the unchanged networks of the Placeholder, if b is the Placeholder.
func DropPlaceholders(t *settings.Tree, b *bundle.Bundle) {
	for _, w := range b.Networks {
		plain := bundle.Network{Name: w.Name, Uplinks: []string{w.Name}, MTU: w.MTU, Own: bundle.Own{DHCP: true}}
		if IsPlaceholder(b) && reflect.DeepEqual(w, plain) {
			t.Delete("networks", w.Name)
		}
	}
}

// Rename gives a node with the Placeholder the name under which it was adopted.
func Rename(n *node.Node, name string) error {
	t, err := settings.Read(n.Config.Bundle().Config())
	if err != nil {
		return err
	}
	t.SetNode("name", name)
	text, err := t.Text()
	if err != nil {
		return err
	}
	return n.Editor.Apply(text, store.Any)
}

func archive(files []bundle.File) ([]byte, error) {
	var b bytes.Buffer
	err := bundle.Write(&b, files)
	return b.Bytes(), err
}

// bundle returns the files of the installed node's first bundle: the present settings, files and users, plus the value of node.state
// and the pool's keys.
func (i Installer) bundle(q v1.Install, state string, poolKeys []string) ([]bundle.File, error) {
	b, name := i.Node.Config.Bundle(), poolName(q)
	switch {
	case b.Node.State != "":
		return nil, fmt.Errorf("%w: the node has its settings on %s already", ErrRefused, b.Node.State)
	case slices.ContainsFunc(b.Pools, func(p bundle.Pool) bool { return p.Name == name }):
		return nil, refuseField("pool", "the node has a pool %s already; name the new one otherwise", name)
	}
	t, err := settings.Read(b.Config())
	if err != nil {
		return nil, err
	}
	t.SetNode("state", state)
	if err := errors.Join(put(t, "pools", name, poolKeys...), i.setNetwork(t, b, q)); err != nil {
		return nil, err
	}
	config, err := t.Text()
	if err != nil {
		return nil, err
	}
	if _, err := b.With(config); err != nil {
		return nil, refuseConfig(err)
	}
	own, err := i.Keys.Encode()
	if err != nil {
		return nil, err
	}
	files := slices.DeleteFunc(b.Files(), func(f bundle.File) bool { return f.Name == bundle.ConfigName || f.Name == bundle.KeysName })
	return append(files, bundle.File{Name: bundle.ConfigName, Data: config}, bundle.File{Name: bundle.KeysName, Data: own}), nil
}

func poolName(q v1.Install) string { return cmp.Or(q.Pool, "main") }

// refuseField refuses an installation because of one field of the request.
func refuseField(field, format string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrRefused, &errdefs.FieldError{Field: field, Err: fmt.Errorf(format, args...)})
}

// refuseConfig refuses an installation whose ringo.yaml would be invalid. The user has not seen that text, so the
// error names fields of the request instead of lines.
func refuseConfig(err error) error {
	all, _ := errors.AsType[bundle.Problems](err)
	if len(all) == 0 {
		return fmt.Errorf("%w: %s", ErrRefused, advice.Text(err))
	}
	message := all[0].Msg
	for _, p := range all[1:] {
		message += "; " + fieldOf(p.Key) + ": " + p.Msg
	}
	return refuseField(fieldOf(all[0].Key), "%s", message)
}

// fieldOf returns the field of the request from which a key of ringo.yaml was made.
func fieldOf(key string) string {
	field, _, _ := strings.Cut(key[strings.LastIndex(key, ".")+1:], "[")
	if field == "addresses" {
		return "address"
	}
	return field
}

// put adds an entry to a list. keys are its other keys, in YAML.
func put(t *settings.Tree, list, name string, keys ...string) error {
	return t.Put(list, name, fmt.Appendf(nil, "name: %q\n%s\n", name, strings.Join(keys, "\n")))
}

// setNetwork replaces the Placeholder's networks by the one on which the node was reached, including the settings made
// on the console. If that network is unknown, they are kept.
func (i Installer) setNetwork(t *settings.Tree, b *bundle.Bundle, q v1.Install) error {
	var reached *network.Network
	var placeholders []string
	macs := map[string]string{}
	for _, n := range i.Node.Networks.NICs() {
		macs[n.Name] = strconv.Quote(n.MAC.String())
	}
	if b.Keys() == nil { // or it has come with networks of its own
		for _, w := range i.Node.Networks.List() {
			switch {
			case macs[w.Name] == "" || !slices.ContainsFunc(b.Networks, func(n bundle.Network) bool { return n.Name == w.Name }):
			case reached == nil && slices.ContainsFunc(w.Addresses(), func(p netip.Prefix) bool { return p.Addr() == i.Reached.WithZone("") }):
				reached = w
			default:
				placeholders = append(placeholders, w.Name)
			}
		}
	}
	if reached == nil {
		if q.Network+q.Address+q.Gateway+q.DNS != "" {
			return fmt.Errorf("%w: network, address, gateway and dns are for a node that has just been adopted; this one keeps its networks", ErrRefused)
		}
		return nil
	}
	for _, name := range placeholders {
		t.Delete("networks", name)
	}
	var uplinks []string
	for _, name := range reached.Carrier().Uplinks {
		uplinks = append(uplinks, macs[name])
	}
	keys := fmt.Appendf(nil, "uplinks: [%s]\n", strings.Join(uplinks, ", "))
	for _, more := range [][2]string{{"addresses", q.Address}, {"gateway", q.Gateway}, {"dns", q.DNS}} {
		if more[1] != "" {
			keys = fmt.Appendf(keys, "%s: [%q]\n", more[0], more[1])
		}
	}
	err := t.Update("networks", reached.Name, keys)
	t.Set("networks", reached.Name, "name", cmp.Or(q.Network, "lan"))
	return err
}

// Installer installs a node on one or two of its disks.
type Installer struct {
	Node    *node.Node
	Keys    *keys.Node // with the present users
	Reached netip.Addr // the node's address to which the request has come
}
