// The folders of VMs. A folder exists as long as a VM names it, or a folder in it.
import {allVMs, byName} from "./inventory"

// pathsTo returns a folder and those that hold it, the outermost first.
export const pathsTo = (folder = ""): string[] =>
	folder ? folder.split("/").map((_, i, names) => names.slice(0, i + 1).join("/")) : []

export const allFolders = (): string[] => [...new Set(allVMs().flatMap(vm => pathsTo(vm.folder)))].sort(byName)

// asFolder returns the attributes of a field for a folder.
export const asFolder = () => ({
	placeholder: "none",
	help: "Such as Shop/Databases. A new name makes the folder.",
	suggestions: allFolders(),
})
