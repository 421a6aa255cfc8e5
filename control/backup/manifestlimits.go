package backup

import (
	"fmt"

	"ringo/internal/limits"
)

// checkManifestLimits counts the objects and values of a manifest before encoding/json allocates them.
func checkManifestLimits(text []byte) error {
	objects, values, quoted := 0, 1, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			quoted = !quoted
		case c == '\\':
			i++
		case quoted:
		case c == '{':
			objects++
		case c == ',':
			values++
		}
	}
	if len(text) > limits.BackupManifest || objects > limits.BackupObjects || values > limits.BackupValues {
		return fmt.Errorf("the manifest has %d bytes, %d objects and %d values, and the limits are %d MiB, %d and %d",
			len(text), objects, values, limits.BackupManifest/limits.MiB, limits.BackupObjects, limits.BackupValues)
	}
	return nil
}
