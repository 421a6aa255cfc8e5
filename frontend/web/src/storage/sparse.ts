// Parts of an upload without their zeroes. docs/reference/api.md has the format.

const block = 4096

// encode gives a part of a file as a sparse stream.
export async function encode(part: Blob): Promise<Blob> {
	const bytes = await part.arrayBuffer()
	const size = bytes.byteLength
	const words = new Int32Array(bytes, 0, size >> 2)
	// A short block at the end counts as data.
	const isZero = (at: number) => {
		for (let i = at / 4; i < (at + block) / 4; i++) if (words[i] !== 0) return false
		return true
	}
	const records: BlobPart[] = []
	for (let at = 0; at < size;) {
		let start = at
		while (start < size && isZero(start)) start += block
		let end = start
		while (end < size && !isZero(end)) end = Math.min(end + block, size)
		const header = new DataView(new ArrayBuffer(12))
		header.setBigUint64(0, BigInt(start - at))
		header.setUint32(8, end - start)
		records.push(header, new Uint8Array(bytes, start, end - start))
		at = end
	}
	return new Blob(records, {type: "application/vnd.ringo.sparse"})
}
