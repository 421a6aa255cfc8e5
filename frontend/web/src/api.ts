// Requests to the node. An operation is named as in /v1/openapi.json, such as "GET /v1/vms/{name}",
// and the compiler checks its parameters, its body and its answer against that file.
import {sentence} from "./format"
import type {components, paths} from "./openapi"
import {adviceOf, reword} from "./remedies"
import {address} from "./route"

export type Schema = components["schemas"]

type Method = "get" | "post" | "put" | "patch" | "delete"
type Entry = {
	[P in keyof paths]: {
		[M in Method]: paths[P][M] extends {responses: object} ? [`${Uppercase<M>} ${P}`, paths[P][M]] : never
	}[Method]
}[keyof paths]
type Operations = {[E in Entry as E[0]]: E[1]}
export type Route = keyof Operations

type JSONOf<T> = T extends {content: {"application/json": infer J}} ? J : never
type BodyOf<O> = O extends {requestBody: infer B} ? {body: [JSONOf<B>] extends [never] ? Blob : JSONOf<B>} : unknown
type PathOf<O> = O extends {parameters: {path: infer P}} ? P : unknown
type QueryOf<O> = O extends {parameters: {query?: infer Q}} ? {query?: Q} : unknown

// Options are the parameters of the path by their names, and the rest of a request.
export type Options<R extends Route> = PathOf<Operations[R]> &
	QueryOf<Operations[R]> &
	BodyOf<Operations[R]> & {
		version?: string // of what is changed
		signature?: string // of an image of Ringo
		node?: string // the node of the cluster that answers; the default is the one that the page shows
		onMissing?: (nodes: string[]) => void // gets the members that have not answered for a list of the cluster
	}
export type Arguments<R extends Route> = Record<never, never> extends Options<R> ? [Options<R>?] : [Options<R>]
export type Answer<R extends Route> = Operations[R] extends {responses: infer A}
	? JSONOf<A[keyof A & (200 | 201 | 202)]>
	: never

// Refused is an answer that is no success. Its status is 0 if there was no answer.
export class Refused extends Error {
	readonly problems: Schema["Problem"][]
	readonly found: string // as the node has written it
	readonly code?: string
	readonly remedy?: Schema["Remedy"]

	constructor(
		readonly status: number,
		body: Partial<Schema["Error"]>,
		readonly headers = new Headers(),
	) {
		super(
			[body.found, adviceOf(body)]
				.flatMap(text => (text ? [sentence(text).replace(/(?<![.!?\n])$/, ".")] : []))
				.join(" "),
		)
		this.problems = body.problems?.map(p => ({...p, message: reword(p.message, p)})) ?? []
		this.found = body.found ?? ""
		this.code = body.code
		this.remedy = body.remedy
	}
}

export const hasStatus = (e: unknown, status: number): e is Refused => e instanceof Refused && e.status === status

// suggests reports whether the node has refused a request and named this remedy.
export const suggests = (e: unknown, remedy: string): e is Refused => e instanceof Refused && e.remedy?.name === remedy

// any is the version of a change that applies to whatever is there now.
export const any = "*"

// serving stands for the node that serves the page.
export const serving = ""

// target.node is the node that the page shows. The node that serves the page
// forwards the requests to it. target.stale is true if the last overview of the
// cluster was made without quorum.
export const target = {node: address().node ?? serving, stale: false, loggedOut() {}}

// Requests about logins and users always go to the node that serves the page.
const unforwarded = /^\/v1\/(login\b|logout|session|users|groups|roles|tokens|audit)/

interface Parts extends Record<string, unknown> {
	query?: Record<string, unknown>
	version?: string
	signature?: string
	node?: string
	onMissing?: (nodes: string[]) => void
}

function pathOf(route: Route, parts: Parts): string {
	let path = route
		.slice(route.indexOf(" ") + 1)
		.replace(/\{(\w+)\}/g, (_, name: string) => encodeURIComponent(String(parts[name])))
	const node = parts.node ?? target.node
	if (node && !unforwarded.test(path)) path = path.replace("/v1/", `/v1/nodes/${encodeURIComponent(node)}/`)
	const query = Object.entries(parts.query ?? {})
		.filter(([, v]) => v != null && v !== "")
		.map(([k, v]) => [k, String(v)])
	return query.length ? `${path}?${new URLSearchParams(query)}` : path
}

// url is the address of an operation, for links, event streams and WebSockets.
export const url = <R extends Route>(route: R, ...[options]: Arguments<R>): string =>
	pathOf(route, (options ?? {}) as Parts)

const conflict = {
	found: "Somebody else has changed this since it was shown, so nothing was done",
	do: "Close this, look at how it is now, and try again.",
}

// A 503 with Retry-After says that the node has not begun the request.
const isBusy = (e: unknown): e is Refused => hasStatus(e, 503) && e.headers.has("Retry-After")
const busyTries = 6

let changesUnderWay = 0

// countChange marks the page while a request that changes something waits for its answer. style.css shows that after a second.
function countChange(step: 1 | -1): void {
	changesUnderWay += step
	document.documentElement.classList.toggle("changing", changesUnderWay > 0)
}

// api sends a request, and repeats it while the node is busy.
export async function api<R extends Route>(route: R, ...[options]: Arguments<R>): Promise<Answer<R>> {
	const given = (options ?? {}) as Parts
	const parts = {...given, node: given.node ?? target.node} // the page may show another one meanwhile
	if (route.startsWith("GET ")) return persist(route, parts)
	countChange(1)
	return persist(route, parts).finally(() => countChange(-1))
}

async function persist<R extends Route>(route: R, parts: Parts): Promise<Answer<R>> {
	for (let tries = 1; ; tries++) {
		try {
			return await send(route, parts)
		} catch (e) {
			if (!isBusy(e) || tries === busyTries) throw e
			await pause(1000 * Math.min(Number(e.headers.get("Retry-After")) || 1, 30))
		}
	}
}

// logins counts successful logins. A 401 for a request that was sent before the
// latest login says nothing about the current session.
let logins = 0

// The node answers 304 for a long list that is as the page has it. The browser's own cache would put it on the disk.
const polledLists: Route[] = [
	"GET /v1/alerts",
	"GET /v1/backup-status",
	"GET /v1/networks",
	"GET /v1/pools",
	"GET /v1/pools/{name}",
	"GET /v1/snapshots",
	"GET /v1/volumes",
]
const lastAnswers = new Map<string, {tag: string; text: string}>() // by URL

async function send<R extends Route>(route: R, parts: Parts): Promise<Answer<R>> {
	const {body, version, signature} = parts
	const headers: Record<string, string> = {}
	if (body)
		headers["Content-Type"] = body instanceof Blob ? body.type || "application/octet-stream" : "application/json"
	if (signature) headers["Ringo-Signature"] = signature
	if (version) headers["If-Match"] = version === any ? any : `"${version}"`
	const path = pathOf(route, parts)
	const last = lastAnswers.get(path)
	if (last && polledLists.includes(route)) headers["If-None-Match"] = last.tag
	const isLogin = route.endsWith("/login"),
		loginsBefore = logins
	let answer: Response, text: string
	try {
		answer = await fetch(path, {
			method: route.split(" ")[0],
			headers,
			body: body instanceof Blob ? body : JSON.stringify(body),
		})
		text = await answer.text()
	} catch {
		throw new Refused(0, {
			found: "The node does not answer",
			do: "Look at its console, or at the network between it and this browser.",
		})
	}
	if (route === "GET /v1/cluster") target.stale = answer.headers.has("Ringo-Stale")
	parts.onMissing?.(answer.headers.get("Ringo-Missing")?.split(", ") ?? [])
	if (last && answer.status === 304) return JSON.parse(last.text)
	const tag = answer.headers.get("ETag")
	if (answer.ok && tag && polledLists.includes(route)) lastAnswers.set(path, {tag, text})
	let data = null
	try {
		data = text ? JSON.parse(text) : null
	} catch {
		/* what is no JSON comes from a proxy between here and the node */
	}
	if (answer.ok && isLogin) logins++
	if (answer.ok) return data
	if (answer.status === 401 && !isLogin && logins === loginsBefore) target.loggedOut()
	if (data?.code === "no-route")
		throw new Refused(404, {
			found: "The node runs an earlier version of Ringo, which cannot do that",
			do: "Update it first.",
		})
	if (answer.status === 412) throw new Refused(412, conflict)
	throw new Refused(
		answer.status,
		data?.found ? data : {found: `The answer is ${answer.status} ${answer.statusText}`},
		answer.headers,
	)
}

export const pause = (ms: number): Promise<void> => new Promise(done => setTimeout(done, ms))

// withAdvice returns the text of a task's error, followed by its remedy if it names one.
export const withAdvice = (e: Schema["Error"]): string => (e.remedy ? `${e.found}; ${adviceOf(e)}` : e.found)

// failureOf says why a task has failed, and what helps. Many errors name their task or its VM themselves, and no
// field of an error says so. Therefore this looks at the text. A wrong guess only repeats or omits the task's name.
export function failureOf({what, error, state}: Schema["Task"]): string {
	const found = error ? withAdvice(error) : state
	return sentence(found.startsWith(what) || /^VM \S+: /.test(found) ? found : `${what}: ${found}`)
}

// awaited has the IDs of the tasks whose failure a dialog shows.
export const awaited = new Set<string>()

// finished waits for a task, and fails if that does.
export async function finished(id: string, node?: string): Promise<Schema["Task"]> {
	awaited.add(id)
	for (; ; await pause(300)) {
		const task = await api("GET /v1/tasks/{id}", {id, node}).catch(e => (isBusy(e) ? null : Promise.reject(e)))
		if (!task) continue
		if (task.state === "done") return task
		if (task.state !== "running") throw new Error(failureOf(task))
	}
}

// inPool splits POOL/NAME into the parameters of a path.
export function inPool(name: string): {pool: string; volume: string} {
	const at = name.indexOf("/")
	return {pool: name.slice(0, at), volume: name.slice(at + 1)}
}
