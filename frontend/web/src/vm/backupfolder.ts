// A backup folder on this PC, as it is or in a tar file. Only the node reads what the files hold.

// Folder has the files by their names, such as backups/web/20260301T020000Z.json.
export type Folder = Map<string, Blob>

const record = 512
const label = "ringo-backup.json"

// below keeps the files of the folder that has the label.
function below(all: Folder, what: string): Folder {
	const root = [...all.keys()]
		.filter(name => `/${name}`.endsWith(`/${label}`))
		.sort((a, b) => a.length - b.length)[0]
		?.slice(0, -label.length)
	if (root === undefined) throw new Error(`${what} is no backup: it has no ${label}.`)
	return new Map(
		[...all].filter(([name]) => name.startsWith(root)).map(([name, content]) => [name.slice(root.length), content]),
	)
}

export const folderOf = (files: File[]): Folder =>
	below(new Map(files.map(f => [f.webkitRelativePath, f])), files[0]?.webkitRelativePath.split("/")[0] ?? "The folder")

export const unpack = async (file: File): Promise<Folder> => below(await members(file), file.name)

// members reads the headers of a tar file: ustar, with the long names and the large sizes of GNU tar and pax.
export async function members(file: File): Promise<Folder> {
	const all: Folder = new Map()
	for (let at = 0, longName = "", largeSize = ""; ;) {
		const header = new Uint8Array(await file.slice(at, at + record).arrayBuffer())
		const field = (from: number, length: number) =>
			new TextDecoder().decode(header.subarray(from, from + length)).split("\0")[0]!
		if (header.length < record && at) throw new Error(`${file.name} is cut off after ${file.size} bytes.`)
		if (header.every(b => !b)) return all
		const size = largeSize
			? +largeSize
			: header[124] === 0x80
				? Number(new DataView(header.buffer).getBigUint64(128))
				: parseInt(field(124, 12), 8)
		const type = field(156, 1)
		if (
			!(size >= 0) ||
			parseInt(field(148, 8), 8) !== header.reduce((sum, b, i) => sum + (i >= 148 && i < 156 ? 32 : b), 0)
		) {
			throw new Error(at ? `${file.name} is damaged at byte ${at}.` : `${file.name} is no tar file.`)
		}
		const content = file.slice(at + record, at + record + size),
			prefix = field(257, 6) === "ustar" && field(345, 155)
		if (type === "0" || type === "") all.set(longName || (prefix ? `${prefix}/` : "") + field(0, 100), content)
		longName =
			type === "L"
				? (await content.text()).split("\0")[0]!
				: type === "x"
					? (/^\d+ path=(.*)$/m.exec(await content.text())?.[1] ?? "")
					: ""
		largeSize = type === "x" ? (/^\d+ size=(\d+)$/m.exec(await content.text())?.[1] ?? "") : ""
		at += record + Math.ceil(size / record) * record
	}
}

// manifests names the backups of VMs: by VM, and the newest first.
export const manifests = (folder: Folder): string[] =>
	[...folder.keys()]
		.filter(name => /^backups\/[^_./][^/]*\/[^./][^/]*\.json$/.test(name))
		.sort((a, b) => a.split("/")[1]!.localeCompare(b.split("/")[1]!) || b.localeCompare(a))
