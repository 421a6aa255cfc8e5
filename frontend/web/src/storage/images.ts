// The file of an upload, from the files that the user has chosen. The node converts it.
import {api} from "../api"

const record = 512
const maxDescriptor = 2 ** 20
const maxName = 63

// volumeName proposes a name for the volume.
export function volumeName(files: ArrayLike<File>): string {
	// Of the files of a VMDK the descriptor has the shortest name.
	const name = Array.from(files, f => f.name).sort((a, b) => a.length - b.length)[0] ?? ""
	return name
		.replace(/(\.(raw|img|iso|qcow2|vmdk|vhdx?|vdi)\.(gz|xz|zst|bz2)|\.[^.]*)$/i, "")
		.normalize("NFKD")
		.replace(/\p{M}/gu, "")
		.replace(/ß/g, "ss")
		.replace(/-*([^A-Za-z0-9._-]-*)+/g, "-")
		.replace(/^[^A-Za-z0-9]+/, "")
		.slice(0, maxName)
		.replace(/-+$/, "")
}

// imageOf gives a single file as it is. Of a VMDK descriptor and its extents it makes a tar
// archive with the descriptor first; nothing is read for that.
export async function imageOf(chosen: ArrayLike<File>): Promise<Blob> {
	const files = Array.from(chosen)
	const empty = files.find(f => !f.size)
	if (empty) throw new Error(`The file ${empty.name} is empty.`)
	const appliance = files.find(f => /\.ova$/i.test(f.name))
	if (appliance)
		throw new Error(`${appliance.name} is a whole VM, not a disk image. Choose Import an OVA in the list of VMs.`)
	if (files.length === 1 && files[0]) return files[0]
	const descriptors: {file: File; text: string}[] = []
	for (const file of files) {
		const text = file.size <= maxDescriptor ? decode(new Uint8Array(await file.arrayBuffer())) : ""
		if (/^\s*# ?Disk ?Descriptor ?File/i.test(text)) descriptors.push({file, text})
	}
	const [descriptor] = descriptors
	if (!descriptor || descriptors.length > 1)
		throw new Error("Choose one disk image, or one VMDK descriptor with its extents.")
	const node = await api("GET /v1/node")
	if (!node["upload-formats"]?.includes("vmdk"))
		throw new Error("This node's version does not convert VMDK images. Update it first.")
	const extents = files.filter(f => f !== descriptor.file)
	return new Blob([
		...member("descriptor", new Blob([descriptor.text]), "0"),
		...extents.flatMap(extent),
		new Uint8Array(2 * record),
	])
}

// decode reads a descriptor in UTF-16 or UTF-8, or else in the encoding that it declares.
function decode(bytes: Uint8Array): string {
	if (bytes[0] === 0xff && bytes[1] === 0xfe) return new TextDecoder("utf-16le").decode(bytes)
	if (bytes[0] === 0xfe && bytes[1] === 0xff) return new TextDecoder("utf-16be").decode(bytes)
	const text = new TextDecoder().decode(bytes),
		declared = /^encoding\s*=\s*"(.+)"/m.exec(text)?.[1]
	try {
		return declared && text.includes("\ufffd") ? new TextDecoder(declared).decode(bytes) : text
	} catch {
		return text // the encoding is not known, and the node names the extent that it misses
	}
}

// tarOf makes a tar archive of files with names of up to 100 bytes.
export const tarOf = (files: (readonly [string, Blob])[]): Blob =>
	new Blob([...files.flatMap(([name, content]) => member(name, content, "0")), new Uint8Array(2 * record)], {
		type: "application/x-tar",
	})

// extent is a member behind GNU tar's record for a name of any length.
function extent(file: File): BlobPart[] {
	return [...member("././@LongLink", new Blob([`${file.name}\0`]), "L"), ...member("extent", file, "0")]
}

// member gives a header in GNU tar's format, the content and its padding.
function member(name: string, content: Blob, type: string): BlobPart[] {
	const header = new Uint8Array(record)
	const put = (at: number, text: string) => header.set(new TextEncoder().encode(text), at)
	put(0, name)
	header[124] = 0x80 // the size is binary, since octal ends at 8 GiB
	new DataView(header.buffer).setBigUint64(128, BigInt(content.size))
	put(148, " ".repeat(8))
	put(156, type)
	put(257, "ustar  ")
	put(
		148,
		`${header
			.reduce((sum, b) => sum + b, 0)
			.toString(8)
			.padStart(6, "0")}\0`,
	)
	return [header, content, new Uint8Array((record - (content.size % record)) % record)]
}
