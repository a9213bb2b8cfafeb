/** Patterns that match job types: a prefix such as `acme.*`, or `*`. */

export function isPattern(text: string): boolean {
  return text.endsWith('*');
}

/** `pattern` may also be the name of one type. */
export function matches(pattern: string, type: string): boolean {
  return isPattern(pattern) ? type.startsWith(pattern.slice(0, -1)) : type === pattern;
}

/** Limits a path or a link to a type or a pattern, unless `type` is empty. */
export function withType(path: string, type: string): string {
  return type ? `${path}?type=${encodeURIComponent(type)}` : path;
}
