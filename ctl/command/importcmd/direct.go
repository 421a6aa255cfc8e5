package importcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/config/vmimport"
	"ringo/control/imports/vsphere"
	"ringo/ctl/cli"
	"ringo/ctl/command/vmcmd"
)

// This file implements the imports in which the node reads the source itself.

// shareScheme is the prefix of a source that is on a share.
const shareScheme = "share:"

func isOnShare(text string) bool { return strings.HasPrefix(strings.ToLower(text), shareScheme) }

// directOptions are the flags of vm import that need the node to read the source.
type directOptions struct {
	direct, warm, start  bool
	syncInterval         time.Duration
	vcpus                int
	memory, os, firmware string
}

// checkFlags refuses flags that would have no effect with these sources.
func (m *importer) checkFlags(sources []string) error {
	onServer, onShare := slices.ContainsFunc(sources, vsphere.IsAddress), slices.ContainsFunc(sources, isOnShare)
	m.byNode.direct = onShare || onServer && (m.byNode.direct || m.byNode.warm)
	refuse := func(unless bool, needs string, flags ...string) error {
		if i := slices.IndexFunc(flags, m.cmd.Flags().Changed); i >= 0 && !unless {
			return fmt.Errorf("%w: --%s needs %s", cli.ErrUsage, flags[i], needs)
		}
		return nil
	}
	return cmp.Or(
		refuse(onServer, "an address of vSphere", "direct", "warm"),
		refuse(!onShare, "an address of vSphere", "shutdown", "shutdown-timeout", "password-file", "source-ca", "thumbprint"),
		refuse(m.byNode.warm && !m.server.shutdown, "--warm without --shutdown", "sync-interval"),
		refuse(m.byNode.direct, "--direct, --warm, or a source on a share", "start", "vcpus", "memory", "os", "firmware"),
	)
}

func (m *importer) fromShares(addresses []string) error {
	var all []v1.NewImport
	for _, text := range addresses {
		name, file, _ := strings.Cut(strings.TrimPrefix(text[min(len(text), len(shareScheme)):], "//"), "/")
		if !isOnShare(text) || !bundle.IsName(name) {
			return fmt.Errorf("%w: each address must be share:SHARE/PATH, with a share of: ringoctl share list", cli.ErrUsage)
		}
		all = append(all, v1.NewImport{Share: name, Path: file})
	}
	return m.importByNode(all)
}

func (m *importer) fromVSphereByNode(c vsphere.Config, patterns []string) error {
	server := v1.VSphere{Host: c.Host, User: c.User, Password: c.Password, CA: string(c.CA), Thumbprint: c.Thumbprint}
	request := v1.NewImport{VSphere: &server, Warm: m.byNode.warm, Shutdown: m.server.shutdown}
	seconds := func(d time.Duration) int { return max(1, int(d/time.Second)) }
	if request.Shutdown {
		request.ShutdownTimeout = seconds(m.server.shutdownTime)
	} else if request.Warm {
		request.SyncInterval = seconds(m.byNode.syncInterval)
	}
	var all []v1.NewImport
	for _, pattern := range patterns {
		found, err := m.c.Imports().Search(m.cmd.Context(), v1.VSphereSearch{VSphere: server, Pattern: pattern})
		if err != nil {
			return err
		} else if u := found.Untrusted; u != nil {
			return fmt.Errorf("%s: %w", c.Host, &vsphere.UntrustedError{Reason: errors.New(u.Reason), Thumbprint: u.Thumbprint})
		}
		for _, vm := range found.VMs {
			request.Path = vm.Path
			if !slices.ContainsFunc(all, func(n v1.NewImport) bool { return n.Path == vm.Path }) {
				all = append(all, request)
			}
		}
	}
	return m.importByNode(all)
}

func labelOf(n v1.NewImport) string {
	if n.VSphere != nil {
		return path.Base(n.Path)
	}
	return n.Share + "/" + n.Path
}

// importByNode first has the node describe all VMs, and then has it import them
// one at a time.
func (m *importer) importByNode(all []v1.NewImport) error {
	if err := m.checkOneVM(len(all)); err != nil {
		return err
	}
	choices := v1.ImportChoices{
		Name: m.choices.Name, Pool: m.choices.Pool, Networks: m.choices.Networks.Given, NewIdentity: m.newIdentity,
		Start: m.byNode.start, VCPUs: m.byNode.vcpus, OS: m.byNode.os, Firmware: m.byNode.firmware,
	}
	if !m.choices.BelowLevel05 { // such a node gives modern devices, and may not know the field
		choices.Devices = m.devices
	}
	if m.byNode.memory != "" {
		var err error
		if choices.Memory, err = bundle.ParseSize(m.byNode.memory); err != nil {
			return fmt.Errorf("%w: --memory: %w", cli.ErrUsage, err)
		}
	}
	labels, failures, about := make([]string, len(all)), make([]error, len(all)), make([]v1.ImportPlan, len(all))
	var properties []vmimport.Property
	for i := range all {
		labels[i], all[i].Skip = labelOf(all[i]), m.skip
		if len(all) > 1 {
			about[i], failures[i] = m.c.Imports().Plan(m.cmd.Context(), all[i])
			choices.OtherNetworks = append(choices.OtherNetworks, about[i].Networks...)
			for _, p := range about[i].Properties {
				properties = append(properties, vmimport.Property{Key: p.Key, Configurable: true})
			}
		}
	}
	choices.OtherNetworks = slices.Compact(slices.Sorted(slices.Values(choices.OtherNetworks)))
	if err := vmimport.CheckKeys(properties, m.choices.Properties); err != nil && len(all) > 1 && cmp.Or(failures...) == nil {
		return err
	}
	taken := map[string]string{}
	return m.importEach(labels, func(i int) error {
		n, own := all[i], choices
		own.Properties, n.Choices = maps.Clone(m.choices.Properties), &own
		maps.DeleteFunc(own.Properties, func(key, _ string) bool {
			return len(all) > 1 && !slices.ContainsFunc(about[i].Properties, func(p v1.ApplianceProperty) bool { return p.Key == key })
		})
		if failures[i] != nil {
			return failures[i]
		}
		return m.importOneByNode(n, taken)
	})
}

// importOneByNode prints the plan for one VM, starts its import, and follows
// the task. taken maps each VM name used so far to its source.
func (m *importer) importOneByNode(n v1.NewImport, taken map[string]string) error {
	ctx, label := m.cmd.Context(), labelOf(n)
	p, err := m.c.Imports().Plan(ctx, n)
	if err != nil {
		return err
	}
	if other, ok := taken[p.Name]; ok {
		return sameName(other, p.Name)
	}
	taken[p.Name] = label
	if p.Imported {
		cli.Note(m.cmd, label)("was imported before, as %s", p.Name)
		return nil
	}
	m.tell(label, p.Notes)
	m.tell(label+": obstacle", p.Obstacles)
	if len(p.Obstacles) > 0 {
		return errObstacles
	}
	if m.dryRun {
		text := "---\n"
		for _, v := range p.Volumes {
			text += fmt.Sprintf("# %s: %s\n", cli.OneLine(v.Name), strconv.Quote(strings.Join(v.Files, ", ")))
		}
		return cli.WriteSaved(m.cmd.OutOrStdout(), text+p.Text)
	}
	task, err := m.c.Imports().Start(ctx, n)
	if err != nil {
		return err
	}
	if err = m.follow(task, label); err == nil {
		vmcmd.NoteAutostart(m.cmd, m.c, p.Name)
	}
	return err
}

// follow prints each step of a task, and its result. Ctrl-C cancels it.
func (m *importer) follow(task v1.Task, label string) error {
	ctx, step := m.cmd.Context(), ""
	bar := cli.NewProgress(m.cmd.ErrOrStderr(), label)
	err := m.c.Watch(ctx, task.ID, func(t v1.Task) {
		task = t
		if t.Step != "" && t.Step != step {
			bar.End()
			bar, step = cli.NewProgress(m.cmd.ErrOrStderr(), label), t.Step
			cli.Note(m.cmd, label)("%s", step)
		}
		bar.Show(t.Done, t.Total)
	})
	bar.End()
	if ctx.Err() != nil {
		return errors.Join(err, m.c.Tasks().Cancel(context.WithoutCancel(ctx), task.ID))
	}
	for line := range strings.Lines(task.Result) {
		if task.State != v1.TaskFailed { // a failed task has these lines in its error
			fmt.Fprintln(m.cmd.OutOrStdout(), cli.OneLine(strings.TrimSuffix(line, "\n")))
		}
	}
	return err
}
