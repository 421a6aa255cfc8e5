package define

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/config/ovf"
	"ringo/config/vmimport"
	"ringo/internal/limits"
	"ringo/internal/release"
	"ringo/storage/diskimage"
	"ringo/storage/imagefile"
)

// maxApplianceFile keeps the sum of a file's chunks from overflowing.
const maxApplianceFile = 1 << 50

// PlanAppliance reads the descriptor of an OVA whose disks the client has. It changes nothing.
func (s *Editor) PlanAppliance(n v1.NewAppliancePlan) (v1.AppliancePlan, error) {
	a, err := readAppliance(n.Files)
	if err != nil {
		return v1.AppliancePlan{}, errcode.Invalid.Wrap(err, "")
	}
	answer := a.Describe()
	answer.Notes = a.Notes
	if n.Choices == nil {
		answer.DeviceNotes = a.DeviceNotes(s.ImportOptions(&a.System, nil))
		for _, d := range a.Detached { // the plan says so too, with the volume's name
			answer.Notes = append(answer.Notes, fmt.Sprintf("the disk %.80q is not connected to the VM; it becomes a volume that the VM does not get", d.Name))
		}
		return answer, nil
	}
	plan, err := s.planAppliance(a, n.Choices)
	if err != nil {
		return v1.AppliancePlan{}, errcode.Invalid.New(limits.Cut(err.Error(), limits.ErrorText), "")
	}
	answer.Text, answer.Notes = string(plan.Definition), append(answer.Notes, plan.Notes...)
	answer.Advised = plan.Advised
	members := map[string]string{} // as the client names them
	for _, f := range n.Files {
		members[path.Clean(f.Name)] = f.Name
	}
	for _, v := range plan.Volumes {
		if err := s.Volumes.Vacant(v.Volume); err != nil {
			return v1.AppliancePlan{}, err
		}
		volume := v1.ApplianceVolume{Name: v.Volume, Size: vmimport.WholeSectors(cmp.Or(v.Size, v.Capacity)), Content: v.Content}
		if v.Content == nil {
			parts := a.Parts(v.Disk)
			if len(parts) == 1 {
				volume.Checksum = a.Checksum(parts[0])
			}
			for _, name := range parts {
				volume.Files = append(volume.Files, members[path.Join(a.Folder(), name)])
			}
		}
		answer.Volumes = append(answer.Volumes, volume)
	}
	return answer, nil
}

// ImportOptions returns the options for importing a system on this node: what the node offers, and the user's
// mapping of networks.
func (s *Editor) ImportOptions(system *vmimport.System, networks map[string]string) vmimport.Options {
	o := vmimport.Options{Machine: s.Host.NewVMMachine(), Networks: vmimport.NetworkMap{Given: networks, Theirs: system.Networks()}}
	o.Nests = len(s.Host.Nested()) > 0
	o.BelowLevel05 = !s.Host.Allows(release.Level05)
	for _, n := range system.NICs {
		o.Networks.Aliases = append(o.Networks.Aliases, n.Alias)
	}
	for _, n := range s.Node.Networks.List() {
		o.Networks.Known = append(o.Networks.Known, n.Name)
		if n.Carrier() != n {
			o.Networks.VLANs = append(o.Networks.VLANs, n.Name)
		}
	}
	return o
}

func (s *Editor) planAppliance(a *ovf.Appliance, choices *v1.ApplianceChoices) (*vmimport.Plan, error) {
	o := s.ImportOptions(&a.System, choices.Networks)
	o.Name = choices.Name
	o.Pool = choices.Pool
	o.Properties = choices.Properties
	o.Autostart = choices.Autostart
	o.Devices = choices.Devices
	if err := errors.Join(o.Networks.Check(), vmimport.CheckKeys(a.Properties, o.Properties)); err != nil {
		return nil, err
	}
	return vmimport.Make(&a.System, o)
}

// fileHead is a file of which only the beginning is known. The rest reads as zeroes.
type fileHead []byte

func (h fileHead) ReadAt(p []byte, offset int64) (int, error) {
	clear(p[copy(p, h[min(offset, int64(len(h))):]):])
	return len(p), nil
}

// readAppliance checks what the beginnings of the files show.
func readAppliance(files []v1.ApplianceFile) (*ovf.Appliance, error) {
	var archive diskimage.Archive
	for _, f := range files {
		kind := strings.ToLower(path.Ext(f.Name))
		if (kind == ".ovf" || kind == ".mf") && uint64(len(f.Head)) != f.Size || f.Size > maxApplianceFile {
			return nil, errcode.WithRemedy(fmt.Errorf("%.80q is too large, or incomplete", f.Name), remedy.ImportFromPC)
		}
		archive = append(archive, diskimage.Member{Name: path.Clean(f.Name), File: diskimage.NewFile(fileHead(f.Head), f.Size)})
	}
	a, err := ovf.ReadMembers(archive, vmimport.UnicodeOnly)
	if err != nil {
		return nil, err
	}
	for _, d := range slices.Concat(a.Disks, a.Detached, a.CDROMs) {
		if d.Name == "" {
			continue
		}
		head, _ := io.ReadAll(io.LimitReader(d.File.Reader(), 1024)) // a fileHead does not fail
		if diskimage.IsDescriptor(head) {
			return nil, errcode.WithRemedy(fmt.Errorf("the disk %.80q has several files", d.Name), remedy.ImportFromPC)
		}
		if err := imagefile.CheckCapacity(d.File, d.Capacity); err != nil {
			return nil, fmt.Errorf("%.80q: %w", d.Name, err)
		}
		if parts := a.Parts(d); len(parts) > 1 {
			a.Notes = append(a.Notes, fmt.Sprintf("the checksums of the chunks of %.80q are not checked; ringoctl vm import does that", d.Name))
		}
	}
	a.NoteUnusedFiles()
	return a, a.VerifyDescriptor()
}
