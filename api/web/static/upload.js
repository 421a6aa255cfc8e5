// Disk images from this PC to a pool. After a break an upload goes on where it was.
import {call, get, path, Refused} from "./api.js"
import {imageOf} from "./app/images.js"
import {encode} from "./app/sparse.js"
import {progress} from "./tasks.js"

const slice = 8 * 2 ** 20
const tries = 20

// upload sends a file, or the files of a VMDK, and gives the name of the volume when that can be used.
export async function upload(files, volume) {
	const file = await imageOf(files instanceof Blob ? [files] : files)
	const begun = await call("POST", "uploads", {volume, size: file.size})
	const at = path("uploads", begun.id)
	let canceled = false
	const shown = progress(`Upload ${volume}`, () => { canceled = true })
	try {
		let u = begun
		let failed = 0
		while (u.received < file.size) {
			if (canceled) {
				await call("DELETE", at)
				throw new Error(`The upload of ${volume} was canceled.`)
			}
			try {
				const part = file.slice(u.received, u.received + slice)
				u = await call("PATCH", `${at}?offset=${u.received}`, u.sparse ? await encode(part) : part)
				failed = 0
			} catch (e) {
				// 409 says that more or less has arrived than we know.
				if (!(e instanceof Refused) || e.status && e.status !== 409 && e.status < 500 || ++failed > tries) throw e
				await new Promise(f => setTimeout(f, Math.min(10000, 500 * failed)))
				u = await get(at).catch(() => u)
			}
			shown.step(u.received, file.size)
		}
		shown.end() // the node's task shows the conversion
		await finished(u.task)
		return volume
	} finally {
		shown.end()
	}
}

// finished waits for a task of the node.
export async function finished(id, root = "") {
	while (id) {
		const task = await get(root + path("tasks", id))
		if (task.state === "done") return
		if (task.state !== "running") throw new Error(`${task.what}: ${task.error?.found ?? task.state}`)
		await new Promise(f => setTimeout(f, 300))
	}
}
