// The types of what TypeScript uses of static/dom.js.

// Child is the content of an element. Strings become text nodes; false, null and "" are left out.
export type Child = Node | string | false | null | undefined | Child[]
export type Props = Record<string, string | number | boolean | null | undefined | ((event: Event) => void)>

export function h<Tag extends keyof HTMLElementTagNameMap>(tag: Tag, props?: Props | null, ...children: Child[]): HTMLElementTagNameMap[Tag]
export function fill<E extends Element>(e: E, ...children: Child[]): E
export function button(label: string, onclick: (event: Event) => void, props?: Props): HTMLButtonElement
export function table(head: string[], body: Child[][], none: string): HTMLElement
export function text(e: Element, value: string): void
export function facts(list: [string, Child][]): HTMLElement
