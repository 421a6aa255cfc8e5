// Pools with their volumes, SANs, shares, and the node's disks.
import {useLayoutEffect, useState} from "preact/hooks"
import {api, hasStatus, type Schema} from "../api"
import {join, percent, size} from "../format"
import {entries, removeEntry} from "../node/settings"
import {here} from "../route"
import {isCluster, may, state} from "../state"
import {type Command, Commands, offered} from "../ui/commands"
import {useEvents, useLoad} from "../ui/hooks"
import {Admin, Await, Buttons, Head, Menu, Search, Section, Table, Working, Wrong} from "../ui/parts"
import {AllPools, FoundVolumes, noPool} from "./all"
import {errors, latency, PoolDisks, SMART} from "./disks"
import {addUnlock, UnlockMethods, unlockPool} from "./encryption"
import {fetchImage} from "./fetch"
import {Volumes} from "./groups"
import {editIntegrity, Integrity} from "./integrity"
import {addDisk, newPool} from "./newpool"
import {addLUN, adoptPool, checkPool, deletePool, editSAN, format, locate, releaseLUN, wipe} from "./pools"
import {DegradedVolumes, RouteMatrix} from "./routes"
import {Shares} from "./shares"
import {Trash} from "./trash"
import {createVolume, importImage, uploadImage} from "./volumes"

type Pool = Schema["Pool"] | Schema["PoolDetails"]

// loadPools returns all pools of the shown node, with the details of all or of only one.
async function loadPools(only?: string): Promise<Pool[]> {
	// A pool that was deleted meanwhile is left out.
	const details = ({name}: Pool) =>
		api("GET /v1/pools/{name}", {name}).catch(e => (hasStatus(e, 404) ? [] : Promise.reject(e)))
	const isDetailed = (p: Pool) => p.copies && (!only || p.name === only)
	return (await Promise.all((await api("GET /v1/pools")).map(p => (isDetailed(p) ? details(p) : p)))).flat()
}

function PoolSection({
	pool: p,
	volumes,
	usable,
	...shown
}: {
	pool: Pool
	volumes?: Schema["Volume"][]
	usable: string[]
	isos: Set<string>
	wanted: string
}) {
	const used = p.size - p.free,
		own = volumes?.filter(v => v.name.startsWith(`${p.name}/`))
	const promised = own?.reduce((sum, v) => (v.snapshot ? sum : sum + v.size), 0) ?? 0
	return (
		<section data-pool={p.name}>
			<div class="head">
				<h2>Pool {p.name}</h2>
				<span class="hint">
					{[
						p.cluster ? "of the cluster" : p.device && `on ${p.device}`,
						p.copies && `${p.copies === 1 ? "1 copy" : `${p.copies} copies`} of new volumes`,
					]
						.filter(Boolean)
						.join(", ")}
				</span>
				{may("administer") && (
					<Buttons>
						{!p.problem && (
							<>
								<Admin run={() => createVolume(p)}>New volume</Admin>
								<Admin run={() => uploadImage(p)}>Upload an image</Admin>
								<Admin run={() => fetchImage([p.name])}>Download from URL</Admin>
							</>
						)}
						{p.cluster ? (
							<Admin run={() => addLUN(p)}>Add a LUN</Admin>
						) : p.copies ? (
							<Admin run={() => addDisk(p)}>Add a disk</Admin>
						) : (
							p.problem && p.device && <Admin run={() => format(p)}>Format</Admin>
						)}
						{p.locked && <Admin run={() => unlockPool(p)}>Unlock</Admin>}
						<Menu label="More">
							{p.encrypted && !p.locked && <Admin run={() => addUnlock(p)}>Add an unlock method</Admin>}
							{!p.problem && <Admin run={() => importImage(p)}>Import from the bundle</Admin>}
							{!!p.copies && (
								<>
									<Admin run={() => checkPool(p)}>Check</Admin>
									<Admin run={() => editIntegrity(p)}>Checksums and scrubs</Admin>
									<Admin run={() => deletePool(p)}>Delete the pool</Admin>
								</>
							)}
							{!p.cluster && (
								<Admin run={() => removeEntry("pools", "pool", p.name, "Its data stays on the disk.", "Detach")}>
									Detach the pool
								</Admin>
							)}
						</Menu>
					</Buttons>
				)}
			</div>
			{p.problem ? (
				<p class="wrong">{p.problem}</p>
			) : (
				<div class="used">
					<meter min={0} max={p.size} high={0.85 * p.size} value={used} aria-label="Used" />
					{size(used)} of {size(p.size)} used
					{promised > 0 && (
						<span class={promised > p.size ? "overcommitted" : undefined}>
							{size(promised)} provisioned{promised > p.size && `, ${percent((100 * promised) / p.size)} of the pool`}
						</span>
					)}
				</div>
			)}
			{p.warning && <p class="wrong">The pool is {p.warning}.</p>}
			<Integrity pool={p} />
			{"luns" in p && (
				<>
					<PoolDisks pool={p} />
					{p.cluster && <RouteMatrix pool={p} />}
					<DegradedVolumes pool={p} />
				</>
			)}
			{"luns" in p && p.encrypted && <UnlockMethods pool={p} />}
			{!p.problem && own && <Volumes pool={p} volumes={own} pools={usable} {...shown} />}
		</section>
	)
}

const tabs = {"": "Pools", sans: "SANs", shares: "Shares", disks: "Disks of the node", trash: "Trash"}

function Pools({wanted, only}: {wanted: string; only?: string}) {
	useEvents("vm", "gone", "polled")
	const changes = useEvents("changed", "settings")
	// Poll, because no event reports that another node has lost a path, or that
	// a latency has changed.
	const pools = useLoad(() => loadPools(only), [changes], 5000)
	const volumes = useLoad(() => api("GET /v1/volumes"), [changes])
	const media = useLoad(() => api("GET /v1/volumes", {query: {content: "iso"}}), [changes]) // an older node of the cluster refuses it
	// The sections come together, so that no button moves under the pointer.
	if ([pools, volumes, media].some(x => !x.data && !x.error)) return <Working />
	const isos = new Set(media.data?.map(v => v.name))
	return (
		<>
			<Wrong>{volumes.error?.message}</Wrong>
			<Await from={pools}>
				{all => {
					const shown = all.filter(p => !only || p.name === only)
					const usable = all.filter(p => !p.problem).map(p => p.name)
					if (!shown.length) return <p class="none">{only ? `${state.node?.name} has no pool ${only}.` : noPool}</p>
					return shown.map(p => (
						<PoolSection key={p.name} pool={p} volumes={volumes.data} usable={usable} isos={isos} wanted={wanted} />
					))
				}}
			</Await>
		</>
	)
}

// SANProblems shows the portals at which this node cannot log in, and the SANs that show it no LUN.
function SANProblems() {
	const scanned = useLoad(() => api("GET /v1/sans"), [useEvents("settings")]) // an older node of the cluster refuses it
	return (
		<>
			{scanned.data?.map(s => (
				<>
					{s.portals
						.filter(p => p.state === "down")
						.map(p => (
							<p class="wrong">
								SAN {s.name} at {p.portal}: {p.reason}
							</p>
						))}
					{!s.luns && s.portals.some(p => p.state !== "down") && (
						<p class="wrong">SAN {s.name} shows this node no LUN.</p>
					)}
				</>
			))}
		</>
	)
}

function SANs() {
	const sans = useLoad(() => entries("san"), [useEvents("settings")])
	return (
		<Section
			title="SANs"
			actions={
				<Buttons>
					<Admin run={() => editSAN()}>Add a SAN</Admin>
					{!!sans.data?.length && <Admin run={releaseLUN}>Release a LUN</Admin>}
				</Buttons>
			}
		>
			<Await from={sans}>
				{all => (
					<Table
						head={["Name", "Protocol", "Portals", "Target", "Nodes", ""]}
						none="No SAN is defined."
						rows={all.map(s => [
							s.name,
							s.wwpns ? "Fibre Channel or SAS" : s.target?.startsWith("nqn.") ? "NVMe/TCP" : "iSCSI",
							s.wwpns ?? s.portals,
							s.target,
							s.scope ? "all" : state.node?.name,
							<Buttons>
								<Admin label={`Edit ${s.name}`} run={() => editSAN(s)}>
									Edit
								</Admin>
								<Admin
									label={`Delete ${s.name}`}
									run={() => removeEntry("san", "SAN", s.name, "The data on its LUNs stays.")}
								>
									Delete
								</Admin>
							</Buttons>,
						])}
					/>
				)}
			</Await>
			<SANProblems />
			{state.node?.wwpns && <p>WWPNs of this node, for zoning: {state.node.wwpns.join(", ")}</p>}
		</Section>
	)
}

function Disks() {
	const disks = useLoad(() => api("GET /v1/disks"), [useEvents("changed", "settings")], 10000)
	return (
		<Section title="Disks of the node">
			<Await from={disks}>
				{all => (
					<Table
						head={["Name", "Size", "Model", "Label", "Used by", "SMART", "Latency", "Errors", "Damaged blocks", ""]}
						none="No driver has found a disk in this machine."
						rows={all.map(d => [
							d.name,
							size(d.size),
							join(d.model, d.slot),
							join(d.label, ...(d["stable-names"] ?? []), ...(d.paths?.map(p => `${p.portal} ${p.state}`) ?? [])),
							d.user,
							<SMART disk={d} />,
							latency(d.io),
							errors(d.io?.errors),
							errors(d["bad-blocks"]),
							<Buttons>
								{d.light && (
									<Admin label={`Locate ${d.name}`} run={() => locate(d)}>
										Locate
									</Admin>
								)}
								{!d.user && !d.paths && (
									<Admin label={`Wipe ${d.name}`} run={() => wipe(d)}>
										Wipe
									</Admin>
								)}
							</Buttons>,
						])}
					/>
				)}
			</Await>
			<SANProblems />
		</Section>
	)
}

export const storageCommands = (): Command[] =>
	offered<Command>([
		{label: "New pool", run: newPool},
		{label: "Adopt a pool", run: adoptPool},
	])

function Tab({tab, below, wanted}: {tab: string; below: string[]; wanted: string}) {
	if (tab === "sans") return <SANs />
	if (tab === "shares") return <Shares path={below} />
	if (tab === "disks") return <Disks />
	if (tab === "trash") return <Trash />
	if (below[0] || !isCluster()) return <Pools key={below[0]} only={below[0]} wanted={wanted} />
	return wanted.trim() ? <FoundVolumes wanted={wanted} /> : <AllPools />
}

// The path of a pool is pools/NAME, and may end with a volume to look for.
export function StorageView({path: [tab = "", ...below]}: {path: string[]}) {
	useEvents("polled")
	const hasPools = !tab || tab === "pools"
	const volume = (hasPools && below[1]) || ""
	const [wanted, setWanted] = useState(volume)
	useLayoutEffect(() => setWanted(volume), [below.join()])
	return (
		<>
			<div class="top">
				<Head title="Storage">
					{isCluster() && <span class="sum">of {tab ? state.node?.name : "all nodes"}</span>}
					{hasPools && (
						<>
							<Search label="Find a volume or a VM" value={wanted} set={setWanted} />
							<Commands all={storageCommands()} />
						</>
					)}
				</Head>
				<div class="tabs">
					{Object.entries(tabs).map(([id, label]) => (
						<a
							href={id ? here("storage", id) : here("storage")}
							aria-current={id === (hasPools ? "" : tab) ? "page" : undefined}
						>
							{label}
						</a>
					))}
				</div>
			</div>
			<Tab tab={tab} below={below} wanted={wanted} />
		</>
	)
}
