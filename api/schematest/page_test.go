package schematest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
)

func pageSchema(all []key) string {
	var out strings.Builder
	// table writes an object with an entry for each key for which value returns a text.
	table := func(name, doc string, value func(key) string) {
		fmt.Fprintf(&out, "\n// %s %s\nexport const %[1]s = {\n", name, doc)
		for _, k := range all {
			if v := value(k); v != "" {
				fmt.Fprintf(&out, "\t%q: %s,\n", k.Path, v)
			}
		}
		out.WriteString("} as const\n")
	}
	table("ranges", "has the lowest and the highest value of each number.", func(k key) string {
		return textIf(k.Kind == bundle.KindNumber, "[%d, %d]", k.Min, k.Max)
	})
	table("steps", "has the keys that are sizes. A size is a multiple of its step, in bytes.", func(k key) string {
		return textIf(k.Kind == bundle.KindSize, "%d", k.Step)
	})
	table("choices", "has the values of the keys that take one of a few words.", func(k key) string {
		return textIf(k.Kind == bundle.KindChoice, `["%s"]`, strings.Join(k.Choices, `", "`))
	})
	table("defaults", "has the fixed defaults other than false, as ringo.yaml spells them.", func(k key) string {
		return textIf(k.defaultText() != "" && k.defaultText() != "false", "%q", k.defaultText())
	})
	return strings.TrimPrefix(out.String(), "\n")
}

func textIf(condition bool, format string, args ...any) string {
	if !condition {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

// nestedForms names the declarations in the page's folder vm that draw the fields of a list's entry or of a section.
// The forms of all other keys are in topForms, and spell a key with its whole path.
var nestedForms = map[string][]string{
	"disks":      {"editDisk"},
	"nics":       {"nicFields"},
	"pci":        {"options"},
	"cloud-init": {"editCloudInit"},
}

var topForms = []string{"settings.tsx", "faulttolerance.tsx", "unattend.tsx"}

// withoutField has the keys that have no form field of their own name, by the reason. A key covers the keys in it.
var withoutField = map[string][]string{
	"an action sets it": {"name", "template", "cdroms", "usb", "pci.device"},
	"the dialog that adds the disk sets it": {
		"disks.image", "disks.device", "disks.volume", "disks.san", "disks.ram", "disks.backup", "disks.size", "disks.sector",
	},
	"another control sets it":       {"memory-hot-add", "boot-order", "nics.disconnected"},
	"the node keeps it":             {"cloud-init-slot", "nics.slot", "cloud-init.instance-name"},
	"a mistake destroys data":       {"disks.format", "disks.multi-writer"},
	"it is for kernel developers":   {"modules", "boot-protocol", "debug-exit"},
	"the form's fields generate it": {"cloud-init.meta-data", "cloud-init.network-config"},
	"it needs a file in the bundle": {"cloud-init.user-data-file", "cloud-init.meta-data-file", "cloud-init.network-config-file"},
}

func TestThePageHasEachKey(t *testing.T) {
	fields := formFields(t)
	excused := map[string]bool{}
	for reason, paths := range withoutField {
		for _, path := range paths {
			require.NotEmpty(t, bundle.SettingAt(path).Path, "there is no key %s", path)
			require.False(t, fields[path], "the page has a field for %s, although %s", path, reason)
			excused[path] = true
		}
	}
	for _, k := range readSchema(t) {
		if k.Kind != bundle.KindKeys && !fields[k.Path] && !excused[k.Path] && !excused[k.parent] {
			t.Errorf("the page has no field for the key %s; add one to a form in frontend/web/src/vm", k.Path)
		}
	}
}

var (
	declaration = regexp.MustCompile(`(?m)^(?:export )?(?:async )?(?:function|const) `)
	leadingName = regexp.MustCompile(`^\w*`)
	formField   = regexp.MustCompile(`\bf\.\w+\(\s*"([\w.-]+)"`)
)

// formFields returns the paths of the keys for which the page calls a method of a form, such as f.check("tpm", …).
func formFields(t *testing.T) map[string]bool {
	files, err := filepath.Glob(root + "frontend/web/src/vm/*.tsx")
	require.NoError(t, err)
	paths := map[string]bool{}
	for _, file := range files {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, text := range declaration.Split(string(source), -1) {
			prefix := ""
			for parent, forms := range nestedForms {
				if slices.Contains(forms, leadingName.FindString(text)) {
					prefix = parent + "."
				}
			}
			if prefix == "" && !slices.Contains(topForms, filepath.Base(file)) {
				continue
			}
			for _, m := range formField.FindAllStringSubmatch(text, -1) {
				paths[prefix+m[1]] = true
			}
		}
	}
	return paths
}
