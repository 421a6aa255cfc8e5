// What the node answers. The paths and types are those of /v1/openapi.json.

// Refused is an answer that is no success, in the node's words.
export class Refused extends Error {
	constructor(status, body) {
		super([body.found, body.do].filter(Boolean).join(". "))
		this.status = status
	}
}

let loggedOut = () => {}

// onLoggedOut says what to do when the node does not know who asks any more.
export function onLoggedOut(f) { loggedOut = f }

// any is the version of who wants a change whatever is there now.
export const any = "*"

// The page may show another node of the cluster: the one that serves the page then asks it.
const visited = sessionStorage.getItem("node")

// visit shows another node from now on, at a view; nothing: the one that serves the page.
export function visit(node, view = location.hash) {
	if (node) sessionStorage.setItem("node", node)
	else sessionStorage.removeItem("node")
	location.hash = view
	location.reload()
}

export const visiting = () => visited !== null

const ownPaths = ["login", "logout", "session"]

// base begins the paths of what a node answers.
export const base = path => visited && !ownPaths.includes(path) ? `/v1/nodes/${encodeURIComponent(visited)}/` : "/v1/"

// at begins the paths of what a node of the cluster answers; without a name, the one that is shown.
export const at = node => node ? `/v1/nodes/${encodeURIComponent(node)}/` : ""

// call asks the node for something; a path from the root asks the one that serves the page.
// version is that of what is changed.
export async function call(method, path, body, version) {
	const headers = {}
	const raw = body instanceof Blob
	if (body !== undefined) headers["Content-Type"] = raw ? body.type || "application/octet-stream" : "application/json"
	if (version) headers["If-Match"] = version === any ? any : `"${version}"`
	let answer
	try {
		answer = await fetch(path.startsWith("/") ? path : base(path) + path, {method, headers, body: body === undefined || raw ? body : JSON.stringify(body)})
	} catch {
		throw new Refused(0, {found: "The node does not answer", do: "Look at its console, or at the network between it and this browser."})
	}
	const text = await answer.text()
	let data = null
	try {
		data = text ? JSON.parse(text) : null
	} catch { /* what is no JSON comes from somebody between here and the node */ }
	if (answer.ok) return data
	if (answer.status === 401 && path !== "login") loggedOut()
	throw new Refused(answer.status, data?.found ? data : {found: `The answer is ${answer.status} ${answer.statusText}`})
}

export const get = path => call("GET", path)

// path joins names into a path.
export const path = (...names) => names.map(n => n.split("/").map(encodeURIComponent).join("/")).join("/")
