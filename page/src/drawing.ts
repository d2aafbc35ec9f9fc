// The data that Python computes for a run (`drawing` in analysis/answers/lanes). Times are in µs.
// A lane is an index in `nodes`. A leadership (a node and its term) is an index in `leaderships`, or -1 for none.

export type Role = 'leads' | 'follows' | 'campaigns' | 'serves' | 'none';
export type Part = [lane: number, role: Role, condition: string, leadership: number, from: number, to: number];
export type Leadership = [lane: number, from: number, to: number];
export type Fault = [fault: number, what: string, lanes: number[], from: number, to: number];
/** A time window whose messages can be shown. Its button is at `at` in `row`; the row after the last node is the store. */
export type Excerpt = [row: number, at: number, from: number, to: number, title: string, leadership: number];
export type Message = [
  source: string, target: string, type: string, label: string, outcome: string,
  sent: number, arrived: number, fields: Record<string, unknown>, cause: number | string | null,
];
/** A period in which a timer counted down to one deadline. It expired if `to` equals the deadline. */
export type Countdown = [node: string, name: string, from: number, to: number, deadline: number];
export type Term = [node: string, from: number, text: string];
/** The contents of an excerpt (leadersim/_play/close_up.py). Static pages have only the messages. */
export interface CloseUp { from?: number; messages: Message[]; terms?: Term[]; timers?: Countdown[] }

export interface Drawing {
  end: number;
  digest: string;
  nodes: string[];
  contenders: number;
  resources: string[];
  leaderships: Leadership[];
  parts: Part[];
  owners: [leadership: number, from: number][];
  faults: Fault[];
  roles: string[];
  /** Durations are text, so that they equal the summary's. An outage that did not end has none. */
  outages: [from: number, to: number, what: string, length: string][];
  split_brain: [from: number, to: number, length: string][];
  stale: [lane: number, at: number][];
  refused: [lane: number, at: number][];
  anomalies: [at: number, what: string][];
  excerpts: Excerpt[];
}

export const HUES = 6;
export const hue = (leadership: number) => (leadership < 0 ? 'var(--quiet)' : `var(--hue${leadership % HUES})`);
export const onHue = (leadership: number) => `var(--on${leadership % HUES})`;

/** Format a duration like `format_duration` in analysis/formatting.py. */
export function formatDuration(us: number): string {
  const s = us / 1e6;
  if (s < 0.0995) return `${s < 0.0095 ? +(s * 1000).toPrecision(2) : Math.round(s * 1000)} ms`;
  return `${s.toFixed(s < 0.995 ? 2 : s < 99.95 ? 1 : 0)} s`;
}

/** The colour of an excerpt: that of its leadership, or red for a violation, which has none. */
export const excerptHue = ([, , , , , leadership]: Excerpt) => (leadership < 0 ? 'var(--anomaly)' : hue(leadership));

export const counted = (n: number, thing: string) => `${n.toLocaleString('en')} ${thing}${n === 1 ? '' : 's'}`;
