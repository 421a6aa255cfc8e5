// Disk images from this PC to a pool. After a break an upload goes on where it was.
import {api, finished, pause, Refused, target} from "../api"
import {changed} from "../state"
import {imageOf} from "./images"
import {encode} from "./sparse"

const slice = 8 * 2 ** 20
const tries = 20

// uploads holds the uploads that this browser is sending.
export const uploads = new Set<{volume: string; done: number; total: number; canceled: boolean}>()

// 409 says that more or less has arrived than we know; after 401 the user logs in again.
export const mayPass = (e: unknown): boolean =>
	e instanceof Refused && ([0, 401, 409].includes(e.status) || e.status >= 500)

// upload sends a file, or the files of a VMDK, and gives the name of the volume when that can be used.
export async function upload(files: File[], volume: string, node = target.node): Promise<string> {
	await send(await imageOf(files), volume, {node})
	return volume
}

// send makes a volume of a file. If it fails, there is none. The signal cancels it, also during the conversion.
export async function send(
	file: Blob,
	volume: string,
	{node, checksum, signal}: {node: string; checksum?: string; signal?: AbortSignal},
): Promise<void> {
	let u = await api("POST /v1/uploads", {node, body: {volume, size: file.size, checksum}})
	const where = {id: u.id, node}
	const shown = {volume, done: 0, total: file.size, canceled: false}
	const cancel = () => api("DELETE /v1/uploads/{id}", where).catch(() => {}) // it may have ended
	uploads.add(shown)
	try {
		for (let failed = 0; u.received < file.size;) {
			shown.done = u.received
			changed("tray")
			if (shown.canceled || signal?.aborted) throw new Error(`The upload of ${volume} was canceled.`)
			try {
				const part = file.slice(u.received, u.received + slice)
				u = await api("PATCH /v1/uploads/{id}", {
					...where,
					query: {offset: u.received},
					body: u.sparse ? await encode(part) : part,
				})
				failed = 0
			} catch (e) {
				if (!mayPass(e) || ++failed > tries) throw e
				await pause(Math.min(10000, 500 * failed))
				u = await api("GET /v1/uploads/{id}", where).catch(() => u)
			}
		}
	} catch (e) {
		await cancel()
		// The last part may have arrived without its answer. Else the task ends, and frees the volume's name.
		if (
			u.task &&
			(await finished(u.task, node).then(
				() => true,
				() => false,
			))
		)
			return
		throw e
	} finally {
		uploads.delete(shown) // the node's task shows the conversion
		changed("tray")
	}
	if (signal?.aborted) await cancel()
	signal?.addEventListener("abort", cancel)
	if (u.task) await finished(u.task, node).finally(() => signal?.removeEventListener("abort", cancel))
}
