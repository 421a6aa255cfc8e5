// The certificate of a new node, as keys.SignNode makes it. The browser signs it, so the key of the
// certificate authority stays on this PC. RFC 5280 section 4.1 has the fields.

type Bytes = Uint8Array<ArrayBuffer>

const curve = {name: "ECDSA", namedCurve: "P-256"}
const day = 86400_000

function der(tag: number, ...parts: ArrayLike<number>[]): Bytes {
	const content = parts.flatMap(p => Array.from(p)),
		n = content.length
	return Uint8Array.from([tag, ...(n < 128 ? [n] : n < 256 ? [0x81, n] : [0x82, n >> 8, n & 255]), ...content])
}

// element splits the first element off.
function element(bytes: Bytes): {whole: Bytes; content: Bytes} {
	const first = bytes[1] ?? 0,
		start = 2 + (first < 128 ? 0 : first - 128)
	const end = start + (first < 128 ? first : bytes.subarray(2, start).reduce((n, b) => n * 256 + b, 0))
	return {whole: bytes.subarray(0, end), content: bytes.subarray(start, end)}
}

function children(parent: Bytes): Bytes[] {
	const all: Bytes[] = []
	for (let rest = element(parent).content; rest.length; rest = rest.subarray(all.at(-1)!.length))
		all.push(element(rest).whole)
	return all
}

const sequence = (...parts: Bytes[]) => der(0x30, ...parts)
const text = (tag: number, s: string) => der(tag, new TextEncoder().encode(s))
const oid = (...bytes: number[]) => der(6, bytes)
const yes = der(1, [255])
const attribute = (type: number, value: string) => der(0x31, sequence(oid(0x55, 4, type), text(0x0c, value)))
const extension = (type: number, critical: boolean, value: Bytes) =>
	sequence(oid(0x55, 0x1d, type), ...(critical ? [yes] : []), der(4, value))
const ecdsaWithSHA256 = sequence(oid(0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 3, 2))
const serverAuth = oid(0x2b, 6, 1, 5, 5, 7, 3, 1)
const [commonName, organization] = [3, 10]
const [subjectKeyID, keyUsage, basicConstraints, nameConstraints, authorityKeyID, extendedKeyUsage] = [
	14, 15, 19, 30, 35, 37,
]

function unsigned(bytes: Bytes): Bytes {
	while (bytes.length > 1 && !bytes[0]) bytes = bytes.subarray(1)
	return der(2, bytes[0]! >= 128 ? [0] : [], bytes)
}

function time(ms: number): Bytes {
	const digits = `${new Date(ms).toISOString().replace(/\D/g, "").slice(0, 14)}Z`
	return digits < "2050" ? text(0x17, digits.slice(2)) : text(0x18, digits)
}

function fromPEM(file: string, type: string): Bytes {
	const body = new RegExp(`-----BEGIN ${type}-----([^-]+)`).exec(file)?.[1] ?? ""
	return Uint8Array.from(atob(body), c => c.charCodeAt(0))
}

const toPEM = (type: string, bytes: Bytes) =>
	`-----BEGIN ${type}-----\n${btoa(String.fromCharCode(...bytes))}\n-----END ${type}-----\n`

async function readAuthority(file: File) {
	try {
		const pem = await file.slice(0, 2 ** 16).text()
		const fields = children(children(fromPEM(pem, "CERTIFICATE"))[0]!)
		const extensions = children(children(fields.at(-1)!)[0]!).map(children)
		const id = extensions.find(([type]) => String(type) === String(oid(0x55, 0x1d, subjectKeyID)))![1]!
		return {
			subject: fields[5]!,
			id: element(element(id).content).content,
			key: await crypto.subtle.importKey("pkcs8", fromPEM(pem, "PRIVATE KEY"), curve, false, ["sign"]),
		}
	} catch {
		throw new Error(`${file.name} is no certificate authority with its key. Choose signer.pem of the key folder.`)
	}
}

// signNode makes a key and a certificate for a node, in PEM form. signer is signer.pem of the key folder.
export async function signNode(signer: File, name: string): Promise<string> {
	const authority = await readAuthority(signer)
	const keys = await crypto.subtle.generateKey(curve, true, ["sign"])
	const publicKey = new Uint8Array(await crypto.subtle.exportKey("spki", keys.publicKey))
	const id = new Uint8Array(await crypto.subtle.digest("SHA-256", publicKey)).subarray(0, 20)
	const from = Date.now() - day
	const signed = sequence(
		der(0xa0, der(2, [2])),
		unsigned(crypto.getRandomValues(new Uint8Array(16))),
		ecdsaWithSHA256,
		authority.subject,
		sequence(time(from), time(from + 20 * 365 * day)),
		sequence(attribute(organization, "Ringo"), attribute(commonName, `Ringo node ${name}`)),
		publicKey,
		der(
			0xa3,
			sequence(
				extension(keyUsage, true, der(3, [2, 4])), // keyCertSign
				extension(extendedKeyUsage, false, sequence(serverAuth)),
				extension(basicConstraints, true, sequence(yes, der(2, [0]))),
				extension(subjectKeyID, false, der(4, id)),
				extension(authorityKeyID, false, sequence(der(0x80, authority.id))),
				extension(
					nameConstraints,
					true,
					sequence(der(0xa0, sequence(text(0x82, name)), sequence(text(0x82, "localhost")))),
				),
			),
		),
	)
	const signature = new Uint8Array(await crypto.subtle.sign({name: "ECDSA", hash: "SHA-256"}, authority.key, signed))
	const certificate = sequence(
		signed,
		ecdsaWithSHA256,
		der(3, [0], sequence(unsigned(signature.subarray(0, 32)), unsigned(signature.subarray(32)))),
	)
	return (
		toPEM("CERTIFICATE", certificate) +
		toPEM("PRIVATE KEY", new Uint8Array(await crypto.subtle.exportKey("pkcs8", keys.privateKey)))
	)
}
