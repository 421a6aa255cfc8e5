// The NFS exports and SMB shares that the nodes know by name, their folders, and the library.

import {reportChange} from "../access/change"
import {api, type Schema} from "../api"
import {moment, size} from "../format"
import * as offers from "../offers"
import {here} from "../route"
import {may} from "../state"
import {dialog, warn} from "../ui/dialog"
import {asName} from "../ui/form"
import {useEvents, useLoad} from "../ui/hooks"
import {Admin, Await, Button, Buttons, Hint, Section, Table} from "../ui/parts"
import {FindShares} from "./discovery"
import {fetchImage} from "./fetch"
import {gapsOf, library} from "./library"

type Share = Schema["ShareStatus"]

const edit = (old?: Share) =>
	dialog({
		title: old ? `Share ${old.name}` : "Add a share",
		yes: old ? "Save" : "Add",
		values: {
			name: old?.name ?? "",
			url: old?.url ?? "",
			secret: "",
			site: old?.site ?? "",
			library: old?.library ?? true,
		},
		body: f => (
			<>
				{!old && f.text("name", "Name", asName)}
				{f.text("url", "URL", {required: true, placeholder: "nfs://HOST/EXPORT or smb://USER@HOST/SHARE"})}
				{isSMB(f.values.url) &&
					f.text("secret", "Password", {
						type: "password",
						autocomplete: "new-password",
						help: old?.secret && "Leave it empty to keep the present one.",
					})}
				<FindShares url={f.values.url} password={f.values.secret} pick={url => f.set({url})} />
				{f.text("site", "Site", {offer: offers.sites})}
				{f.check("library", "List its ISOs and images in the library")}
			</>
		),
		async submit(v) {
			reportChange(
				await api("PUT /v1/shares/{name}", {
					name: v.name,
					body: {...v, url: v.url.trim(), secret: isSMB(v.url) ? v.secret || old?.secret : undefined},
				}),
			)
		},
	})

const isSMB = (url: string): boolean => /^\s*smb:/i.test(url)

const remove = (s: Share) =>
	warn(`Delete the share ${s.name}?`, "Its files stay on the NAS.", "Delete", async () =>
		reportChange(await api("DELETE /v1/shares/{name}", {name: s.name!})),
	)

async function copy(file: string): Promise<boolean> {
	const pools = (await api("GET /v1/pools")).filter(p => !p.problem).map(p => p.name)
	if (!pools.length) throw new Error("There is no pool yet.")
	return fetchImage(pools, file)
}

const kinds = {folder: "Folder", file: "File", iso: "ISO", image: "Disk image", other: "Link or device"}

// Files has a row for each entry. folder is the share's name followed by the
// path. It is empty if the entries have full names.
const Files = ({entries, folder, none}: {entries: Schema["ShareEntry"][]; folder: string[]; none: string}) => (
	<Table
		head={["Name", "Kind", "Size", "Modified", ""]}
		none={none}
		rows={entries.map(e => [
			e.kind === "folder" ? (
				<a href={here("storage", "shares", ...folder, e.name)}>{e.name}</a>
			) : (
				<span class="long">{e.name}</span>
			),
			kinds[e.kind],
			e.kind !== "folder" && size(e.size),
			moment(e.modified),
			e.kind !== "folder" && e.kind !== "other" && (
				<Button label={`Copy ${e.name} to a volume`} run={() => copy([...folder, e.name].join("/"))}>
					Copy to a volume
				</Button>
			),
		])}
	/>
)

function Folder({path}: {path: string[]}) {
	const folder = useLoad(() =>
		api("GET /v1/shares/{name}/files", {name: path[0]!, query: {folder: path.slice(1).join("/")}}),
	)
	return (
		<Section
			title={`Share ${path.join("/")}`}
			actions={
				<a class="button" href={here("storage", "shares", ...path.slice(0, -1))}>
					Up
				</a>
			}
		>
			<Await from={folder}>
				{f => (
					<>
						<Files entries={f.entries} folder={path} none="The folder is empty." />
						{f.partial && <Hint>The folder has more than these {f.entries.length} entries.</Hint>}
					</>
				)}
			</Await>
		</Section>
	)
}

function Library({shares}: {shares: Share[]}) {
	const found = useLoad(() => library(), [shares.map(s => `${s.name} ${s.url} ${s.library} ${s.state}`).join()], 60_000)
	return (
		<Section title="Library" actions={<Button run={found.reload}>Scan again</Button>}>
			<Await from={found}>
				{l => (
					<>
						<Files entries={l.entries} folder={[]} none="No ISO or disk image was found on the shares." />
						{l.partial && <Hint>{gapsOf(l)}</Hint>}
					</>
				)}
			</Await>
		</Section>
	)
}

function List() {
	const shares = useLoad(() => api("GET /v1/shares"), [useEvents("changed", "settings")], 15_000)
	return (
		<>
			<Section title="Shares" actions={<Admin run={() => edit().then(shares.reload)}>Add a share</Admin>}>
				<Await from={shares}>
					{all => (
						<>
							<Table
								head={["Name", "URL", "State", "Space", "Used by", ""]}
								none="No share is defined. A share is a folder on a NAS, reached by NFS or SMB."
								rows={all.map(s => [
									s.name,
									<span class="long">{s.url}</span>,
									s.state,
									s.size > 0 && `${size(s.free)} of ${size(s.size)} free`,
									s["used-by"]?.join(", "),
									may("administer") && (
										<Buttons>
											<a class="button" href={here("storage", "shares", s.name!)} aria-label={`Files of ${s.name}`}>
												Browse
											</a>
											<Button label={`Edit the share ${s.name}`} run={() => edit(s).then(shares.reload)}>
												Edit
											</Button>
											<Button label={`Delete the share ${s.name}`} run={() => remove(s).then(shares.reload)}>
												Delete
											</Button>
										</Buttons>
									),
								])}
							/>
							{all.map(s =>
								s.problems?.map(p => (
									<p class="wrong">
										Share {s.name} on node {p.node}: {p.reason}
									</p>
								)),
							)}
						</>
					)}
				</Await>
			</Section>
			{may("administer") && shares.data?.some(s => s.library) && <Library shares={shares.data} />}
		</>
	)
}

// Shares lists all shares or, if path is not empty, a folder of one share.
export const Shares = ({path}: {path: string[]}) =>
	path.length ? <Folder key={path.join("/")} path={path} /> : <List />
