package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/terraform-plugin-framework/datasource"
	"github.com/hashicorp/terraform-plugin-framework/provider"
	"github.com/hashicorp/terraform-plugin-framework/provider/schema"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"ringo/api/client"
	"ringo/ctl/workstation"
)

const defaultShutdownTimeout = 3 * time.Minute

type ringoProvider struct{}

func (ringoProvider) Metadata(_ context.Context, _ provider.MetadataRequest, resp *provider.MetadataResponse) {
	resp.TypeName, resp.Version = "ringo", release
}

func (ringoProvider) Schema(_ context.Context, _ provider.SchemaRequest, resp *provider.SchemaResponse) {
	resp.Schema.Attributes = map[string]schema.Attribute{
		"config": schema.StringAttribute{Optional: true, Description: "The folder of the keys. Default: that of ringoctl."},
		"nodes": schema.ListAttribute{Optional: true, ElementType: types.StringType,
			Description: "Nodes of one cluster, each a context of ringoctl or NAME=ADDRESS. The first that answers is used. Default: RINGO_NODE, or the current context."},
		"shutdown_timeout": schema.Int64Attribute{Optional: true, Description: "Seconds that a guest gets to shut down before it is powered off. Default: 180."},
		"allow_restart":    schema.BoolAttribute{Optional: true, Description: "Shut a running VM down and start it again if a change needs that. Default: false."},
	}
}

func (ringoProvider) Configure(_ context.Context, req provider.ConfigureRequest, resp *provider.ConfigureResponse) {
	if !req.Config.Raw.IsFullyKnown() {
		resp.Diagnostics.AddError("Cannot configure the provider", "Its arguments must be known before the apply.")
		return
	}
	c, err := newConnection(asObject(decode(req.Config.Raw)))
	if err != nil {
		resp.Diagnostics.AddError("Cannot configure the provider", err.Error())
		return
	}
	resp.ResourceData = c
}

func (ringoProvider) DataSources(context.Context) []func() datasource.DataSource { return nil }

func (ringoProvider) Resources(context.Context) (all []func() resource.Resource) {
	for _, r := range []managed{
		{name: "vm", about: "A VM. Destroying it leaves its volumes.", fields: vmFields, backend: vms{}},
		{name: "volume", about: "A volume. Destroying it moves it to the pool's trash.", fields: volumeFields, backend: volumes{}},
		{name: "network", about: "A network of all nodes of the cluster, or of a single node.", fields: networkFields, backend: networks{}},
		{name: "firewall_group", about: "A firewall group of all nodes of the cluster, or of a single node.", fields: firewallGroupFields, backend: firewallGroups{}},
		{name: "address_set", about: "A list of addresses for firewall rules.", fields: addressSetFields, backend: addressSets{}},
		{name: "user", about: "A local user.", fields: userFields, backend: users{}},
		{name: "group", about: "A group of local users, to which it gives a role.", fields: groupFields, backend: groups{}},
		{name: "role", about: "A custom role, for groups.", fields: roleFields, backend: roles{}},
	} {
		all = append(all, func() resource.Resource { return new(r) })
	}
	return all
}

// newConnection finds keys and addresses as ringoctl does.
func newConnection(args object) (*connection, error) {
	dir := cmp.Or(args.text("config"), os.Getenv("RINGO_CONFIG"))
	if dir == "" {
		home, err := os.UserConfigDir()
		if err != nil {
			return nil, err
		}
		dir = filepath.Join(home, "ringo")
	}
	config, err := client.Keys(dir)
	if err != nil {
		return nil, err
	}
	config.Token = os.Getenv("RINGO_TOKEN")
	known, err := workstation.ReadContexts(dir)
	if err != nil {
		return nil, err
	}
	c := &connection{allowRestart: args.flag("allow_restart"), shutdownTimeout: defaultShutdownTimeout}
	if seconds, ok := args["shutdown_timeout"].(int64); ok {
		if seconds < 0 {
			return nil, errors.New("shutdown_timeout is negative")
		}
		c.shutdownTimeout = time.Duration(seconds) * time.Second
	}
	nodes := args.texts("nodes")
	if len(nodes) == 0 {
		nodes = []string{cmp.Or(os.Getenv("RINGO_NODE"), known.Current)}
	}
	for _, node := range nodes {
		name, address, _ := strings.Cut(node, "=")
		config.Node, config.Address = name, cmp.Or(address, known.Nodes[name])
		if config.Address == "" {
			return nil, fmt.Errorf("%s has no address of the node %q; give NAME=ADDRESS in nodes, or run: ringoctl context set NAME ADDRESS", dir, name)
		}
		c.candidates = append(c.candidates, config)
	}
	return c, nil
}
