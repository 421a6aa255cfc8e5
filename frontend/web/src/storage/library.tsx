// The ISOs and disk images on the shares, as choices of dialogs.
import {api, hasStatus, type Schema} from "../api"
import {sentence, size} from "../format"
import type {Choice} from "../ui/form"

export type Library = Schema["Library"]

// sharePrefix precedes SHARE/PATH wherever the text could also be a volume or a
// URL.
export const sharePrefix = "share:"

// library returns a node's library, which is empty on an older node of the
// cluster.
export const library = (node?: string): Promise<Library> =>
	api("GET /v1/library", {node}).catch(e => (hasStatus(e, 404) ? {entries: []} : Promise.reject(e)))

// offers tells whether the library has files of a kind, or may have some.
export const offers = (l: Library, kind: "iso" | "image"): boolean =>
	!!l.partial || l.entries.some(e => e.kind === kind)

export const choicesOf = (l: Library, kind: "iso" | "image"): Choice[] =>
	l.entries.filter(e => e.kind === kind).map(e => [e.name, `${e.name}, ${size(e.size)}`] as const)

// gapsOf explains why the library is incomplete, if it is.
export const gapsOf = (l: Library): string | undefined => l.partial?.map(text => `${sentence(text)}.`).join(" ")
