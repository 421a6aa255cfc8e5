// The URL of a backup target, and the fields of its form.

export const kinds = [
	["s3", "S3 bucket"],
	["sftp", "SFTP server"],
	["nfs", "NFS export"],
	["smb", "SMB share"],
] as const

export interface Address {
	kind: string
	server: string
	user: string
	path: string
	plaintext: boolean // S3 without TLS
}

export const hasUser = (kind: string): boolean => kind === "sftp" || kind === "smb"

function unescaped(text: string): string {
	try {
		return decodeURIComponent(text)
	} catch {
		return text // a percent sign that begins no escape stands for itself
	}
}

// parse returns undefined for a text that is no URL of a target.
export function parse(url: string): Address | undefined {
	const [, kind, plaintext, user = "", server = "", path = ""] =
		/^\s*(s3|sftp|nfs|smb)(\+http)?:\/\/(?:([^/]*)@)?([^/]*)\/?(.*?)\s*$/i.exec(url) ?? []
	if (!kind) return undefined
	return {kind: kind.toLowerCase(), server, user: unescaped(user), path: unescaped(path), plaintext: !!plaintext}
}

// encode keeps a semicolon, which separates the domain from the user of an SMB share.
const encode = (text: string): string => encodeURIComponent(text).replaceAll("%3B", ";")

export function urlOf({kind, server, user, path, plaintext}: Address): string {
	const scheme = kind === "s3" && plaintext ? "s3+http" : kind
	const name = kind === "smb" ? user.trim().replace("\\", ";") : user.trim()
	const login = hasUser(kind) && name ? `${encode(name)}@` : ""
	const names = path.trim().split(kind === "smb" ? /[/\\]/ : "/")
	return `${scheme}://${login}${server.trim()}/${names.filter(Boolean).map(encode).join("/")}`
}
