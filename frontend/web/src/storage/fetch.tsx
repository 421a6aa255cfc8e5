// The dialog that has the node download a file into a volume.
import {api, finished} from "../api"
import {size} from "../format"
import {dialog} from "../ui/dialog"
import {asName} from "../ui/form"
import {useLoad} from "../ui/hooks"
import {Button} from "../ui/parts"
import {sharePrefix} from "./library"

// nameOf names a volume after the file of a URL. Only an ISO keeps its extension.
const nameOf = (url: string): string =>
	url
		.replace(/[?#].*/, "")
		.replace(/.*\//, "")
		.replace(/\.(gz|xz|zst|bz2)$/i, "")
		.replace(/\.(qcow2|img|raw|vmdk|vhdx?|vdi)$/i, "")
		.replace(/[^\w.-]+/g, "-")
		.slice(-63)
		.replace(/^[._-]+/, "")

function Progress({id}: {id: string}) {
	const t = useLoad(() => api("GET /v1/tasks/{id}", {id}), [id], 1000).data
	return t?.state === "running" ? (
		<p class="used">
			<progress max={t.total || 1} value={t.done} />
			{size(t.done)} of {size(t.total)}
			<Button run={() => api("DELETE /v1/tasks/{id}", {id})}>Stop</Button>
		</p>
	) : null
}

// fetchImage opens the download dialog. The dialog stays open after a failure,
// so that the same request can resume. file names a file on a share.
export const fetchImage = (pools: string[], file?: string) =>
	dialog({
		title: file ? `Copy ${file} to a volume` : `Download into pool ${pools[0]}`,
		yes: file ? "Copy" : "Download",
		values: {
			url: file ? sharePrefix + file : "",
			pool: pools[0] ?? "",
			name: "",
			checksum: "",
			proxy: "",
			ca: "",
			task: "",
		},
		body: f => (
			<>
				{!file &&
					f.text("url", "URL", {
						required: true,
						placeholder: "https://…",
						help: "An ISO, or a raw, qcow2, VMDK, VHD, VHDX or VDI image, also compressed. The node downloads it.",
					})}
				{file && f.select("pool", "Pool", pools, {required: true})}
				{f.text("name", "Name of the volume", {
					...asName,
					required: !nameOf(f.values.url),
					placeholder: nameOf(f.values.url),
					field: "volume",
				})}
				{f.text("checksum", "Checksum", {placeholder: "SHA-256 or SHA-512", help: "If it differs, no volume is made."})}
				{!file && (
					<>
						{f.text("proxy", "Proxy", {placeholder: "http://HOST:PORT"})}
						{f.area("ca", "CA certificates", 2, {help: "Only if no public CA has signed the server's certificate."})}
					</>
				)}
				{f.values.task && <Progress id={f.values.task} />}
			</>
		),
		async submit({pool, name, task: _, ...v}, f) {
			const {id} = await api("POST /v1/fetches", {
				body: {...v, url: v.url.trim(), volume: `${pool}/${name || nameOf(v.url)}`},
			})
			f.set({task: id})
			await finished(id).finally(() => f.set({task: ""}))
		},
	})
