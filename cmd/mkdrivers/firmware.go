package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// unlistedFirmware is what drivers request without declaring it.
var unlistedFirmware = []string{"cxgb4/t4-config.txt", "cxgb4/t5-config.txt", "cxgb4/t6-config.txt"}

// addFirmware adds files to the sources of the archive. A card whose file is missing may work badly or not
// at all, so that is an error.
func (t *tree) addFirmware(sources map[string]string, names []string) error {
	var missing []string
	for _, name := range names {
		file := filepath.Join(t.root, "lib", "firmware", name)
		if _, err := os.Stat(file); err != nil && !slices.Contains(missing, name) {
			missing = append(missing, name)
		}
		sources["lib/firmware/"+name] = file
	}
	if missing != nil {
		return fmt.Errorf("%s lacks the firmware %s; add its package to ADAPTER_FIRMWARE in scripts/install.sh", t.root, strings.Join(missing, ", "))
	}
	return nil
}
