// The types of what TypeScript uses of static/api.js.

export class Refused extends Error {
	status: number
}

export const any: string
export function call<Answer = unknown>(method: "POST" | "PUT" | "PATCH" | "DELETE", path: string, body?: unknown, version?: string): Promise<Answer>
export function get<Answer>(path: string): Promise<Answer>
export function path(...names: string[]): string
export function base(path: string): string
export function at(node: string): string
export function visit(node: string): void
