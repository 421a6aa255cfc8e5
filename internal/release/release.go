package release

import "runtime/debug"

// Final is true only in the commit of a release. The commit after it raises
// Number.
const (
	Number = "0.5"
	Final  = false
)

// CommitLength is how many digits of the commit's hash a version includes.
const CommitLength = 12

// commit is set by the linker in a pinned build. Go's own stamp would also depend on the checkout's tags and changes.
var commit string

// Version returns the version of this program. That is Number, followed between
// releases by the commit if the build has recorded one.
func Version() string {
	if commit != "" {
		return versionOf(Final, []debug.BuildSetting{{Key: "vcs.revision", Value: commit}})
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = new(debug.BuildInfo)
	}
	return versionOf(Final, info.Settings)
}

func versionOf(final bool, build []debug.BuildSetting) string {
	if final {
		return Number
	}
	for _, s := range build {
		if s.Key == "vcs.revision" && len(s.Value) >= CommitLength {
			return Number + "-dev+" + s.Value[:CommitLength]
		}
	}
	return Number + "-dev"
}
