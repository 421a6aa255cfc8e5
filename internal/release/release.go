package release

import "runtime/debug"

// Only the commit of a release sets Final. The next one raises Number.
const (
	Number = "0.5"
	Final  = false
)

// CommitLength is how many digits of a commit a version has.
const CommitLength = 12

// Version names this program: Number, and between releases also its commit, if the build has recorded that.
func Version() string {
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
