package limits

// YAML
//
// A value is a key, a scalar, a list or a mapping. Comments count as half a value.
const (
	// Bytes of `ringo.yaml`.
	ConfigBytes = 1 * MiB
	// Values of any `ringo.yaml`. A longer text may have more: see the next row.
	ConfigValues = 32_768
	// Bytes of a `ringo.yaml` for each further value.
	ConfigBytesPerValue = 6
	// Values of a VM's definition, and of all edits of one request together.
	DefinitionValues = 8_192
	// Bytes of the settings that a cluster defines for all nodes.
	SharedBytes = 64 * KiB
	// Entries of a list in those settings.
	SharedEntries = 1_024
	// Keys of a mapping.
	YAMLKeys = 512
	// Levels of indentation, and of brackets.
	YAMLDepth = 32
	// Bytes of all `%` directives of a text.
	YAMLDirectiveBytes = 256
	// Problems that are reported about a text. Further ones are counted.
	Problems = 50
)

// Bundles
const (
	// Files and folders of a bundle.
	BundleEntries = 4_096
	// Bytes of the name of one.
	BundleNameBytes = 4_096
)
