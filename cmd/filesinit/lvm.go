package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"ringo/internal/linuxinit"
)

const physicalVolume = "LVM2_member"

// lvmConfig has LVM work without udev, without daemons and without files of its own. It activates a volume only if all
// its data is there; a RAID volume may lack a copy.
const lvmConfig = `global { thin_check_executable = "" cache_check_executable = "" use_lvmpolld = 0 event_activation = 0 }
devices { obtain_device_list_from_udev = 0 hints = "none" multipath_component_detection = 0 md_component_detection = 0 }
activation { udev_sync = 0 udev_rules = 0 monitoring = 0 activation_mode = "degraded" reserved_memory = 0 reserved_stack = 0 }
backup { backup = 0 archive = 0 }`

// segmentModules has the modules for the types of segments that device-mapper itself lacks, by the start of their names.
var segmentModules = map[string][]string{
	"thin":   {"dm_thin_pool"},
	"raid":   {"dm_raid", "raid0", "raid1", "raid10"},
	"mirror": {"dm_mirror"},
	"cache":  {"dm_cache", "dm_cache_smq"},
	"write":  {"dm_writecache"},
}

// segment is a row of LVM's report: a part of a logical volume.
type segment struct {
	Group      string `json:"vg_name"`
	GroupUUID  string `json:"vg_uuid"`
	Name       string `json:"lv_name"`
	UUID       string `json:"lv_uuid"`
	Attributes string `json:"lv_attr"`
	Size       string `json:"lv_size"`
	Origin     string `json:"origin"`
	Type       string `json:"segtype"`
	Devices    string `json:"devices"` // such as "/dev/vda2(0),/dev/vdb(10)"
	// MapperPath and Path are the volume's names in /dev. One that is a part of another has no Path.
	MapperPath string `json:"lv_dm_path"`
	Path       string `json:"lv_path"`
}

// attribute returns a letter of lv_attr, counted from 1 as in lvs(8).
func (s *segment) attribute(n int) byte {
	if len(s.Attributes) < n {
		return '-'
	}
	return s.Attributes[n-1]
}

// mapperUUID is the name by which device-mapper knows the volume, also if two groups have the same name.
func (s *segment) mapperUUID() string {
	return "LVM-" + strings.ReplaceAll(s.GroupUUID+s.UUID, "-", "")
}

// expandLVM replaces the physical volumes by their logical ones. A physical volume stays, with a problem, if LVM finds no
// group on it.
func expandLVM(modules *linuxinit.Modules, volumes []*volume) []*volume {
	isPhysical := func(v *volume) bool { return v.Type == physicalVolume }
	if !slices.ContainsFunc(volumes, isPhysical) {
		return volumes
	}
	logical, grouped, err := activate(modules)
	for _, v := range volumes {
		switch {
		case !isPhysical(v):
		case err != nil:
			v.Problem = err.Error()
		default:
			v.Problem = "LVM finds no logical volume on it that it may use"
		}
	}
	volumes = slices.DeleteFunc(volumes, func(v *volume) bool { return slices.Contains(grouped, v.device) })
	return append(volumes, logical...)
}

// activate activates all logical volumes that it can, and returns them all, with the physical volumes that hold them.
func activate(modules *linuxinit.Modules) (logical []*volume, physical []string, _ error) {
	if err := modules.Load("dm_mod"); err != nil {
		return nil, nil, err
	}
	segments, err := listSegments()
	if err != nil {
		return nil, nil, err
	}
	if err := modules.Load(modulesFor(segments)...); err != nil {
		return nil, nil, err
	}
	_, refusal := lvm("vgchange", "--activate", "y") // it goes on after a volume that fails
	active := activeVolumes()
	for _, s := range usableVolumes(segments) {
		logical = append(logical, s.volume(active[s.mapperUUID()], refusal))
	}
	for _, s := range segments {
		for extent := range strings.SplitSeq(s.Devices, ",") {
			device, _, _ := strings.Cut(extent, "(")
			physical = append(physical, device)
		}
	}
	return logical, physical, nil
}

func listSegments() ([]segment, error) {
	const columns = "vg_name,vg_uuid,lv_name,lv_uuid,lv_attr,lv_size,origin,segtype,devices,lv_dm_path,lv_path"
	output, err := lvm("lvs", "--all", "--segments", "--reportformat", "json", "--units", "b", "--nosuffix", "--options", columns)
	var answer struct {
		Report []struct {
			Segments []segment `json:"seg"`
		} `json:"report"`
	}
	if json.Unmarshal(output, &answer) != nil || len(answer.Report) == 0 {
		return nil, cmp.Or(err, errors.New("LVM's report cannot be read"))
	}
	if segments := answer.Report[0].Segments; len(segments) > 0 {
		return segments, nil // a damaged group does not hide the others
	}
	return nil, err
}

func modulesFor(segments []segment) (names []string) {
	for _, s := range segments {
		for prefix, modules := range segmentModules {
			if strings.HasPrefix(s.Type, prefix) {
				names = append(names, modules...)
			}
		}
		if s.attribute(1) == 's' {
			names = append(names, "dm_snapshot")
		}
	}
	return names
}

// usableVolumes returns one segment of each volume that can hold a file system. Snapshots come last: their file systems
// have the UUIDs of their origins, and the first volume with a UUID counts.
func usableVolumes(segments []segment) []segment {
	var origins, snapshots []segment
	seen := map[string]bool{}
	for _, s := range segments {
		switch {
		case s.Path == "" || seen[s.mapperUUID()]:
		case s.Origin == "" || strings.HasPrefix(s.Origin, "["): // the hidden origin of a cached volume
			origins = append(origins, s)
		default:
			snapshots = append(snapshots, s)
		}
		seen[s.mapperUUID()] = true
	}
	return append(origins, snapshots...)
}

// activeVolumes returns the folders in sysfs of device-mapper's devices, by their UUIDs.
func activeVolumes() map[string]string {
	dirs, _ := filepath.Glob("/sys/block/dm-*") // the pattern is valid
	all := map[string]string{}
	for _, dir := range dirs {
		all[linuxinit.Attribute(dir, "dm/uuid")] = dir
	}
	return all
}

// volume describes the segment's logical volume. sysfs is "" if that is not active, and refusal may then say why.
func (s *segment) volume(sysfs string, refusal error) *volume {
	v := newVolume(s.Group+"/"+s.Name, sysfs)
	v.Aliases = []string{s.Path, s.MapperPath, "/dev/disk/by-id/dm-uuid-" + s.mapperUUID(), "/dev/disk/by-id/dm-name-" + filepath.Base(s.MapperPath)}
	if sysfs != "" {
		v.probe()
		return v
	}
	v.device, v.Type = "", "unknown"
	v.Size, _ = strconv.ParseUint(s.Size, 10, 64) // it is only shown
	switch {
	case s.attribute(9) == 'p':
		v.Problem = "a part of it is on a disk that is missing"
	case s.attribute(10) == 'k':
		v.Problem = "the guest does not activate it"
	default:
		v.Problem = cmp.Or(refusal, errors.New("LVM has not activated it")).Error()
	}
	return v
}

// lvm runs a command of LVM. Its error has the command's last complaint.
func lvm(command string, args ...string) ([]byte, error) {
	cmd := exec.Command("/sbin/lvm", append([]string{command, "--nolocking", "--config", lvmConfig}, args...)...)
	var complaints bytes.Buffer
	cmd.Stderr = &complaints
	output, err := cmd.Output()
	if err == nil {
		return output, nil
	}
	text := strings.TrimSpace(complaints.String())
	last := strings.TrimSpace(text[strings.LastIndex(text, "\n")+1:])
	return output, fmt.Errorf("LVM has failed: %s", cmp.Or(last, err.Error()))
}
