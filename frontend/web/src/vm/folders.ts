// The folders of VMs. A folder exists as long as a VM names it, or a folder in it.
import {to} from "../format"
import {allVMs, byName} from "./inventory"

// pathsTo returns a folder and those that hold it, the outermost first.
export const pathsTo = (folder = ""): string[] =>
	folder ? folder.split("/").map((_, i, names) => names.slice(0, i + 1).join("/")) : []

export const isIn = (vm: {folder?: string}, folder: string): boolean => `${vm.folder ?? ""}/`.startsWith(`${folder}/`)

export const folderAddress = (folder: string): string => to("folders", ...folder.split("/"))

// byPath puts a folder right behind the one that holds it.
function byPath(a: string, b: string): number {
	const [x, y] = [a.split("/"), b.split("/")]
	const at = x.findIndex((name, i) => name !== y[i])
	return at < 0 || at >= y.length ? x.length - y.length : byName(x[at]!, y[at]!) || (x[at]! < y[at]! ? -1 : 1)
}

// foldersOf returns the folders of some VMs, and those that hold them.
export const foldersOf = (vms: {folder?: string}[]): string[] =>
	[...new Set([...new Set(vms.map(vm => vm.folder))].flatMap(pathsTo))].sort(byPath)

// asFolder returns the attributes of a field for a folder.
export const asFolder = () => ({
	placeholder: "none",
	help: "Such as Shop/Databases. A new name makes the folder.",
	offer: {load: () => foldersOf(allVMs())},
})
