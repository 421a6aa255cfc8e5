// The types of what TypeScript uses of static/talk.js.

export function say(what: string | Error): void
export function ask(title: string, content: string | Node, yes: string, options?: {danger?: boolean, result?: () => unknown}): Promise<unknown>
