/** Server-sent events over `fetch`, because `EventSource` can't send a token. */

import { send } from './client';

export interface ServerEvent {
  name: string;
  data: string;
  /** The last event id, used to resume after reconnecting. */
  id: string | null;
}

/** Splits a stream of text into events. Buffers incomplete input until the next chunk. */
export class EventParser {
  #rest = '';
  #name = '';
  #data: string[] = [];
  #id: string | null = null;

  push(text: string): ServerEvent[] {
    const events: ServerEvent[] = [];
    const lines = (this.#rest + text).split(/\r\n|\n|\r(?!$)/);
    this.#rest = lines.pop() ?? '';
    for (const line of lines) {
      if (line === '') {
        if (this.#data.length > 0) events.push({ name: this.#name || 'message', data: this.#data.join('\n'), id: this.#id });
        this.#name = '';
        this.#data = [];
        continue;
      }
      const colon = line.indexOf(':');
      const field = colon < 0 ? line : line.slice(0, colon);
      const value = colon < 0 ? '' : line.slice(colon + 1).replace(/^ /, '');
      if (field === 'event') this.#name = value;
      else if (field === 'data') this.#data.push(value);
      else if (field === 'id') this.#id = value;
    }
    return events;
  }
}

export interface StreamOptions {
  signal: AbortSignal;
  lastId: string | null;
  /** The idle timeout. The server sends a comment every 15 s. */
  silence_ms: number;
  onOpen: () => void;
  onEvent: (event: ServerEvent) => void;
}

/** Reads one stream until it ends. Throws if the connection fails. */
export async function readStream(path: string, options: StreamOptions): Promise<void> {
  const headers: Record<string, string> = { Accept: 'text/event-stream' };
  if (options.lastId !== null) headers['Last-Event-ID'] = options.lastId;
  const silence = new AbortController();
  const signal = AbortSignal.any([options.signal, silence.signal]);
  const response = await send('GET', path, { headers, signal, cache: 'no-store' });
  if (!response.body) return;
  options.onOpen();
  const parser = new EventParser();
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (;;) {
    const timer = setTimeout(() => silence.abort(), options.silence_ms);
    const { done, value } = await reader.read().finally(() => clearTimeout(timer));
    if (done) return;
    for (const event of parser.push(value)) options.onEvent(event);
  }
}
