/** JSON as text. Payloads are never parsed into values, which would round large integers. */

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** An object with `fields` and one more member, whose value `json` must be valid and is inserted byte for byte. */
export function withJson(fields: object, name: 'payload' | 'value', json: string): string {
  const head = JSON.stringify(fields).slice(0, -1);
  return `${head}${head === '{' ? '' : ','}"${name}":${json}}`;
}

/** Invisible characters that reorder text, so that one address can be made to look like another. */
const BIDI_CONTROL = /[\u202a-\u202e\u2066-\u2069]/g;

/**
 * Indents JSON without changing its value: numbers keep all their digits, strings their escapes, objects their order.
 * Stops after the first token that takes the output past `limit`.
 */
export function pretty(text: string, limit = Infinity): string {
  const out: string[] = [];
  let length = 0;
  let depth = 0;
  const token = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s{}[\],:"]+/g;
  let before = '';
  const add = (part: string) => {
    out.push(part);
    length += part.length;
  };
  const line = () => add(`\n${'  '.repeat(depth)}`);
  for (const [part] of text.matchAll(token)) {
    const opened = before === '{' || before === '[';
    if (part === '}' || part === ']') {
      depth -= 1;
      if (!opened) line();
    } else if (opened || before === ',') {
      line();
    }
    add(part === ':' ? ': ' : part);
    if (length > limit) break;
    if (part === '{' || part === '[') depth += 1;
    before = part;
  }
  return out.join('').replace(BIDI_CONTROL, (control) => `\\u${control.charCodeAt(0).toString(16)}`);
}
