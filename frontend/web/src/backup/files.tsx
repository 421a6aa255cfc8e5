// The files in a backup or a snapshot: a browser, and downloads.
import {useEffect, useState} from "preact/hooks"
import {api, type Schema, url} from "../api"
import {moment, size} from "../format"
import {dialog} from "../ui/dialog"
import {useInterval} from "../ui/hooks"
import {Button, Hint, Table, Wrong} from "../ui/parts"

type Listing = Schema["FileListing"]
type Entry = Schema["FileEntry"]
type Page = {path?: string; after?: string}
type Selection = {path: string; "skip-unreadable"?: boolean}

// Source has the requests for the files of one backup or snapshot.
interface Source {
	list(page: Page): Promise<Listing>
	address(selection: Selection): string
	close(): Promise<unknown>
}

export const onTarget = (name: string, backup: string): Source => ({
	list: page => api("GET /v1/backup-targets/{name}/files", {name, query: {backup, ...page}}),
	address: selection => url("GET /v1/backup-targets/{name}/files/content", {name, query: {backup, ...selection}}),
	close: () => api("DELETE /v1/backup-targets/{name}/files", {name, query: {backup}}),
})

export const ofVM = (name: string, which: {snapshot: string} | {target?: string; backup: string}): Source => ({
	list: page => api("GET /v1/vms/{name}/files", {name, query: {...which, ...page}}),
	address: selection => url("GET /v1/vms/{name}/files/content", {name, query: {...which, ...selection}}),
	close: () => api("DELETE /v1/vms/{name}/files", {name, query: which}),
})

// A step is a folder on the way from the list of file systems, whose path is empty.
type Step = {name: string; path: string}
const top: Step = {name: "File systems", path: ""}
const below = (folder: Step, name: string): Step => ({name, path: `${folder.path.replace(/\/$/, "")}/${name}`})

// A browser does not tell the page how a download has ended, so the page asks the node that often, in ms.
const failurePoll = 3000

export async function browseFiles(title: string, source: Source): Promise<void> {
	let downloaded = false
	await dialog({
		title: `Files of ${title}`,
		yes: "Close",
		wide: true,
		values: {},
		body: () => (
			<Browser
				source={source}
				onDownload={() => {
					downloaded = true
				}}
			/>
		),
	})
	// A download may still be running. The helper then ends by itself, ten minutes after that.
	if (!downloaded) await source.close().catch(() => {})
}

// browseOwn asks for one of a VM's backups, which its owner may read too.
export async function browseOwn(name: string): Promise<void> {
	const all = await api("GET /v1/vms/{name}/backups", {name})
	if (!all.length) throw new Error(`No backup of ${name} was found on a backup target.`)
	await dialog({
		title: `Browse a backup of ${name}`,
		yes: "Browse files",
		values: {chosen: "0"},
		body: f =>
			f.select(
				"chosen",
				"Backup",
				all.map((b, i) => [String(i), `${moment(b.made)}, on ${b.target}`] as const),
			),
		submit({chosen}) {
			const {id: backup, target, made} = all[+chosen]!
			void browseFiles(`${name} of ${moment(made)}`, ofVM(name, {target, backup}))
		},
	})
}

// useListing loads the first page of a path. more adds the next.
function useListing(source: Source, path: string) {
	const [shown, setShown] = useState<{path: string; listing?: Listing; error?: Error}>()
	useEffect(() => {
		let current = true
		source.list({path}).then(
			listing => current && setShown({path, listing}),
			(error: Error) => current && setShown({path, error}),
		)
		return () => {
			current = false
		}
	}, [path])
	const {listing, error} = shown?.path === path ? shown : {listing: undefined, error: undefined}
	const more = async () => {
		const page = await source.list({path, after: listing?.next})
		const entries = [...(listing?.entries ?? []), ...(page.entries ?? [])]
		setShown(last => (last?.path === path ? {path, listing: {...page, entries}} : last))
	}
	return {listing, error, more}
}

function Browser({source, onDownload}: {source: Source; onDownload(): void}) {
	const [way, setWay] = useState([top])
	const [last, setLast] = useState<Step & {isFolder: boolean}>()
	const [failure, setFailure] = useState("")
	const here = way.at(-1)!
	const {listing, error, more} = useListing(source, here.path)
	const open = (step: Step) => setWay([...way, step])

	const askForFailure = () =>
		source.list({}).then(
			l => setFailure(l.failed ?? ""),
			(e: Error) => setFailure(e.message),
		)
	useInterval(() => void askForFailure(), last && !failure ? failurePoll : 0)

	const download = async (step: Step, skip?: boolean) => {
		setFailure("")
		try {
			// A link would hide the node's refusal.
			const {file} = await source.list({path: step.path})
			if (file?.problem) throw new Error(`${step.name} cannot be read: ${file.problem}`)
			const href = source.address({path: step.path, "skip-unreadable": skip})
			Object.assign(document.createElement("a"), {href, download: ""}).click()
			onDownload()
			setLast({...step, isFolder: file?.kind === "folder" && !skip})
		} catch (e) {
			setLast(undefined)
			setFailure((e as Error).message)
		}
	}

	return (
		<div class="files">
			<nav aria-label="Path" class="buttons">
				{way.map((step, i) => (
					<Button look="quiet" disabled={step === here} run={() => setWay(way.slice(0, i + 1))}>
						{step.name}
					</Button>
				))}
				{listing?.file?.kind === "folder" && <Button run={() => download(here)}>Download this folder</Button>}
			</nav>
			{failure && (
				<Wrong>
					The download has failed. {failure}{" "}
					{last?.isFolder && <Button run={() => download(last, true)}>Download without unreadable files</Button>}
				</Wrong>
			)}
			<Wrong>{error?.message}</Wrong>
			{listing?.warnings?.map(text => (
				<Hint>Warning: {text}</Hint>
			))}
			{!listing && !error && (
				<>
					<p>{here === top ? "A helper VM is starting, and mounts the file systems." : "Reading the folder."}</p>
					<progress aria-label="Loading" />
				</>
			)}
			{listing && here === top && <FileSystems all={listing["file-systems"] ?? []} open={open} />}
			{listing?.file && <Folder at={here} listing={listing} open={open} download={download} />}
			{listing?.next && <Button run={more}>Show more</Button>}
		</div>
	)
}

const FileSystems = ({all, open}: {all: Schema["FileSystem"][]; open(step: Step): void}) => (
	<Table
		head={["Name", "Mounted on", "Type", "Label", "Size", "Problem"]}
		none="No file systems"
		rows={all.map(f => {
			const link = (name: string, path: string) =>
				f.problem ? (
					name
				) : (
					<Button look="quiet" label={`Open ${name}`} run={() => open({name, path})}>
						{name}
					</Button>
				)
			return [
				link(f.name, `${f.name}:/`),
				f["mount-point"] && link(f["mount-point"], f["mount-point"]),
				f.type,
				f.label,
				size(f.size),
				<span class="long">{f.problem ?? f.warning}</span>,
			]
		})}
	/>
)

interface FolderProps {
	at: Step
	listing: Listing
	open(step: Step): void
	download(step: Step): unknown
}

// Folder shows a folder's entries, or the one file to which a link has led.
function Folder({at, listing, open, download}: FolderProps) {
	const isFolder = listing.file?.kind === "folder"
	const row = (e: Entry) => {
		const step = isFolder ? below(at, e.name) : at
		const opens = !e.problem && (e.kind === "folder" || e.kind === "link")
		const downloads = !e.problem && (e.kind === "folder" || e.kind === "file")
		return [
			<>
				{opens ? (
					<Button look="quiet" label={`Open ${e.name}`} run={() => open(step)}>
						{e.name}
						{e.kind === "folder" && "/"}
					</Button>
				) : (
					e.name
				)}
				{e.target && <span class="hint"> → {e.target}</span>}
			</>,
			e.kind === "file" && size(e.size),
			e.modified && <time>{moment(e.modified)}</time>,
			downloads ? (
				<Button label={`Download ${e.name}`} run={() => download(step)}>
					Download
				</Button>
			) : (
				<span class="long wrong">{e.problem}</span>
			),
		]
	}
	const entries = isFolder ? (listing.entries ?? []) : [listing.file!]
	return <Table head={["Name", "Size", "Modified", ""]} none="The folder is empty" rows={entries.map(row)} />
}
