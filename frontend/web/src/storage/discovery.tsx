// Lists what a NAS or a portal offers, inside a dialog, and lets the user pick.
import {useState} from "preact/hooks"
import {api, type Schema, suggests} from "../api"
import {size} from "../format"
import {Button, type Content, Hint, Table, Wrong} from "../ui/parts"

interface Found {
	choices: {name: string; about: Content; pick(): void}[]
	none: string
	partial?: boolean
}

// Finder has a button that runs find, and shows the result. A new key clears
// the result.
function Finder({label, head, find}: {label: string; head: string[]; find(): Promise<Found>}) {
	const [state, setState] = useState<{busy?: boolean; found?: Found; error?: string}>({})
	const run = () => {
		setState({busy: true})
		find().then(
			found => setState({found}),
			(e: Error) => setState({error: e.message}),
		)
	}
	return (
		<div>
			<p>
				<Button disabled={state.busy} run={run}>
					{label}
				</Button>{" "}
				{state.busy && <progress aria-label="Asking the server" />}
			</p>
			<Wrong>{state.error}</Wrong>
			{state.found && (
				<Table
					head={[...head, ""]}
					none={state.found.none}
					rows={state.found.choices.map(c => [
						<span class="long">{c.name}</span>,
						c.about,
						<Button
							label={`Use ${c.name}`}
							run={() => {
								setState({})
								c.pick()
							}}
						>
							Use
						</Button>,
					])}
				/>
			)}
			{state.found?.partial && <Hint>The server has more than this list shows.</Hint>}
		</div>
	)
}

// serverOf returns the part of a share's URL before its path, or undefined for
// any other URL.
const serverOf = (url: string) => /^\s*((?:nfs|smb):\/\/[^/\s]+)/i.exec(url)?.[1]

export const hasSMBUser = (url: string): boolean => /^\s*smb:\/\/[^/]+@/i.test(url)

export function FindShares({url, password, pick}: {url: string; password: string; pick(url: string): void}) {
	const server = serverOf(url)
	return server ? (
		<Finder
			key={server}
			label="Find shares"
			head={["URL", "Comment"]}
			find={async () => {
				const {shares, partial} = await api("POST /v1/discovery/shares", {
					body: {url: server, secret: hasSMBUser(server) ? password : undefined},
				})
				return {
					partial,
					none: "The server lists no share.",
					choices: shares.map(s => ({name: s.url, about: s.comment, pick: () => pick(s.url)})),
				}
			}}
		/>
	) : null
}

const describe = (t: Schema["FoundTarget"]): string =>
	t.problem ??
	`${t.luns.map(u => `${u.number}: ${size(u.size)}`).join(", ") || "None"}${t["no-digests"] ? "; it needs digests off" : ""}`

// FindTargets lists a portal's targets. It has its own CHAP fields, because
// discovery may need other credentials than the targets.
export function FindTargets({query, pick}: {query: Schema["SANQuery"]; pick(t: Schema["FoundTarget"]): void}) {
	const [chap, setChap] = useState<{user: string; secret: string}>()
	const field = (key: "user" | "secret", label: string, type: string) =>
		chap && (
			<label>
				<span>{label}</span>
				<input
					type={type as "text"}
					autocomplete="off"
					value={chap[key]}
					onInput={e => setChap({...chap, [key]: e.currentTarget.value})}
				/>
			</label>
		)
	return query.portal ? (
		<>
			{chap && (
				<div class="pair">
					{field("user", "Discovery user", "text")}
					{field("secret", "Discovery secret", "password")}
				</div>
			)}
			<Finder
				key={query.portal}
				label="Find targets"
				head={["Target", "LUNs"]}
				find={async () => {
					const found = await api("POST /v1/discovery/targets", {
						body: {...query, "discovery-user": chap?.user, "discovery-secret": chap?.secret},
					}).catch((e: Error) => {
						if (!chap && suggests(e, "give-discovery-chap")) setChap({user: "", secret: ""})
						throw e
					})
					return {
						partial: found.partial,
						none: `The portal shows no target to ${found.initiator}. Allow that initiator on the array.`,
						choices: found.targets.map(t => ({name: t.name, about: describe(t), pick: () => pick(t)})),
					}
				}}
			/>
		</>
	) : null
}
