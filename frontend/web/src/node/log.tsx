// The node's log: live entries, and the stored history.
import {useLayoutEffect, useRef, useState} from "preact/hooks"
import {api, type Schema} from "../api"
import {byTime, moment} from "../format"
import {may, state} from "../state"
import {useEvents, useLoad} from "../ui/hooks"
import {Await, Button, Head, Hint, Search} from "../ui/parts"

type Entry = Schema["LogEntry"]

const levels = ["debug", "info", "warn", "error"]
const keyOf = (e: Entry): string => `${e.seq} ${e.time}`

// useLog merges the entries that the node keeps with the entries that the page
// has received as events.
function useLog(): Entry[] {
	useEvents("log")
	const kept = useLoad(() => api("GET /v1/log")).data ?? [],
		seen = new Set(state.log.map(keyOf))
	return [...kept.filter(e => !seen.has(keyOf(e))), ...state.log].sort((a, b) => byTime(a.time, b.time))
}

function Lines({entries}: {entries: Entry[]}) {
	const list = useRef<HTMLOListElement>(null)
	const atEnd = !list.current || list.current.scrollTop + list.current.clientHeight >= list.current.scrollHeight - 40
	useLayoutEffect(() => {
		if (atEnd) list.current?.scrollTo(0, list.current.scrollHeight)
	})
	if (!entries.length) return <p class="none">No entries</p>
	return (
		// biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll the log
		<ol class="log" ref={list} tabIndex={0} aria-label="Entries">
			{entries.map(e => (
				<li key={keyOf(e)} class={e.level}>
					<time dateTime={e.time}>{moment(e.time)}</time>
					<span class="level">{e.level}</span>
					<span class="text">
						{e.text}
						{e.repeats && ` (${e.repeats} times more)`}
					</span>
				</li>
			))}
		</ol>
	)
}

// Stored shows the stored log of one boot or of all boots, starting at its end.
// Give it a new key when its props change.
function Stored({boot, since, shows}: {boot: string; since: string; shows(e: Entry): boolean}) {
	const read = (before?: string) =>
		api("GET /v1/log/history", {
			query: {
				boot: boot === "all" ? undefined : boot,
				since: since ? new Date(since).toISOString() : undefined,
				before,
			},
		})
	const [earlier, setEarlier] = useState<Schema["LogPage"][]>([])
	return (
		<Await from={useLoad(read)}>
			{newest => {
				const pages = [...earlier, newest],
					before = pages[0]?.earlier
				return (
					<>
						{[...new Set(pages.flatMap(p => p.warnings ?? []))].map(text => (
							<Hint>{text}</Hint>
						))}
						{before && (
							<p>
								<Button run={async () => setEarlier([await read(before), ...earlier])}>Load earlier entries</Button>
							</p>
						)}
						<Lines entries={pages.flatMap(p => p.entries).filter(shows)} />
					</>
				)
			}}
		</Await>
	)
}

const bootLabel = (b: Schema["NodeBoot"]): string =>
	b.offset
		? `Boot ${b.offset}, until ${moment(b.last)}${b.end === "unexpected" ? ", ended unexpectedly" : ""}`
		: "This boot"

export function LogView() {
	const [boot, setBoot] = useState("")
	const [since, setSince] = useState("")
	const stored = useLoad(() => api("GET /v1/log/boots")).data,
		live = useLog()
	const [least, setLeast] = useState(1)
	const [wanted, setWanted] = useState("")
	const [audit, setAudit] = useState(false)
	const shows = (e: Entry) =>
		levels.indexOf(e.level) >= least && (audit || !e.audit) && e.text.toLowerCase().includes(wanted.toLowerCase())
	return (
		<>
			<Head title="Log">
				<select
					aria-label="Boot"
					disabled={!stored}
					style={{width: "12em"}}
					value={boot}
					onChange={e => setBoot(e.currentTarget.value)}
				>
					<option value="">Live</option>
					<option value="all">All boots</option>
					{stored?.boots.map(b => <option value={b.offset}>{bootLabel(b)}</option>).reverse()}
				</select>
				{boot && (
					<label class="check">
						<span>Since</span>
						<input
							type="datetime-local"
							max="9999-12-31T00:00"
							value={since}
							onChange={e => setSince(e.currentTarget.value)}
						/>
					</label>
				)}
				<select aria-label="Least level" value={least} onChange={e => setLeast(+e.currentTarget.value)}>
					{levels.map((l, i) => (
						<option value={i}>{i ? `${l} and above` : "everything"}</option>
					))}
				</select>
				{may("administer") && (
					<label class="check">
						<input type="checkbox" checked={audit} onChange={e => setAudit(e.currentTarget.checked)} />
						<span>With audit lines</span>
					</label>
				)}
				<Search label="Find in the log" value={wanted} set={setWanted} />
			</Head>
			{boot ? (
				<Stored key={`${boot} ${since}`} boot={boot} since={since} shows={shows} />
			) : (
				<>
					{stored?.warnings?.map(text => (
						<Hint>{text}</Hint>
					))}
					<Lines entries={live.filter(shows)} />
				</>
			)}
		</>
	)
}

// VMLog is a tab of a VM. An entry without an ID belongs to the VM that had its name when it got its ID.
export function VMLog({vm, about = ""}: {vm: Schema["VM"]; about?: string}) {
	const name = vm.id ? vm.claim?.name : vm.name
	const named = name ? new RegExp(`\\bVM ${name.replace(/\W/g, "\\$&")}(?![\\w-]|\\.\\w)`) : undefined
	const concerns = (e: Entry) => (vm.id && e["vm-id"] ? e["vm-id"] === vm.id : named?.test(e.text))
	return (
		<Lines entries={useLog().filter(e => !e.audit && e.level !== "debug" && concerns(e) && e.text.includes(about))} />
	)
}
