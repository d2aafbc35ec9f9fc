// The user's setup, and what the engine answers. leadersim/_play/playground.py turns a setup into a scenario.
import type { Animation, CloseUp, Drawing } from '../drawing';

/** A fault, with times in seconds. `of` is its index in the file, or null if it is new. Other null fields keep the file's value.
 * If its target `isPicked` on the page, it may be replaced with "leader". That of a file or a link stays as it is written.
 * A fault that was just added has `candidates` until the engine has said which of them the scenario allows. */
export interface FaultSetup { of: number | null; kind: string; moves: boolean; at: number | null; for: number | null; who: string[] | null; isPicked?: boolean; candidates?: FaultSetup[] }
/** `timeouts` holds the values that were entered for each protocol, where `timeout` is that of `--set`. `row` names the example that replaces the file of a lesson with a table. */
export interface Setup { row?: string; protocol: string; seed: number; fenced: boolean | null; faults: FaultSetup[]; timeouts: Record<string, Record<string, number[]>> }
/** A parameter that the user can change: one number or the two ends of a range, in `seconds` or without a unit.
 * The one that `is_main` is set by `timeout`, and the others follow it unless they are `is_kept`. A product may clamp or round the `values` to those `in_effect`. */
export interface Timeout { name: string; doc: string; seconds: boolean; is_main: boolean; is_kept: boolean; values: number[]; in_effect: number[] }
export interface Start {
  /** The scenario that the page starts from, as a link has it. With a setup, it decides everything that the page shows. */
  source: string;
  name: string; title: string; description: string; remarks: string[]; conditions: string[]; has_link: boolean; needs_trust: boolean; setup: Setup;
  protocols: Record<string, string>; timeouts: Record<string, Timeout[]>; notes: Record<string, string>;
  missing_tabs: string[]; compared_seeds: number;
  /** The examples under which a lesson compares the protocols. */
  rows: { title: string; description: string; setup: Setup }[];
  /** Outside the course, the menu is empty. `free_play` names the example that follows the lessons. */
  lesson: Lesson | null; menu: { name: string; part: string; title: string }[]; free_play: string;
}
/** See leadersim/_play/course.py. */
export interface Lesson {
  prompt: string; choices: Record<string, string>; answer: string; fenced_answer: string; action: string; watch: string; notice: string;
  code: { path: string; text: string }[]; harm: string; offers_fencing: boolean; before: Setup; after: Setup;
}
export type Severity = 'unsafe' | 'error' | 'inconclusive' | 'warning' | 'note' | 'detail';
/** What `leadersim run` says about a run. A row of `figures` without a label continues the one above it. */
export interface Answer {
  status: string; label: string; text: string;
  figures: [label: string, text: string][];
  findings: { code: string; severity: Severity; text: string }[];
}
/** If the scenario `is_changed`, the verdict leaves out its `conditions`. `timeouts` has those of the protocols for which some were entered. */
export interface RunView extends Drawing { answer: Answer; outcome: Outcome; is_changed: boolean; timeouts: Record<string, Timeout[]> }
/** The serious findings of a run, the most severe first, and its stale writes, split brain and downtime (in seconds) as numbers and as text. */
export interface Outcome { findings: { code: string; severity: Severity; title: string }[]; values: number[]; texts: string[] }
/** The table that compares protocols. Each row has a run to watch, whose `setup` names its example and its protocol. */
export interface ComparisonTable { columns: string[]; rows: { cells: string[]; setup: Setup }[]; notes: string[] }
export interface Calls {
  start: () => Start;
  choose: (setups: Setup[]) => number | null;
  draw: (setup: Setup) => RunView;
  glance: (setup: Setup) => Outcome;
  compare: (count: number) => ComparisonTable | null;
  look: (setup: Setup, from: number, to: number) => CloseUp;
  watch: (setup: Setup, at: number) => Animation;
  copy: (setup: Setup) => string;
}

/** Return the key and the title of each tab. Of two protocols with one title it has the first, unless a link names the other. */
export function tabsOf({ protocols }: Start, { protocol }: Setup): [key: string, title: string][] {
  const keyOf = (title: string) => [protocol, ...Object.keys(protocols)].find((key) => protocols[key] === title)!;
  return [...new Set(Object.values(protocols))].map((title) => [keyOf(title), title]);
}

/** Return the lane of the leader at a time in seconds, or -1 if there is none. A leader at 0 was elected in the warm-up. */
export function leaderAt(view: RunView, at: number): number {
  return view.leaderships.filter(([, from, to]) => (from === 0 || from < at * 1e6) && to >= at * 1e6).at(-1)?.[0] ?? -1;
}

/** Return the time in seconds before which a fault must begin. A run can end before its duration, or go on after it. */
export const deadline = (view: RunView) => Math.min(view.end, view.duration) / 1e6;

/** Return the CSS class for the most severe of some findings: red for harm, amber for a doubt or a warning. */
export function tone(findings: { severity: Severity }[]): string {
  const has = (...severities: Severity[]) => findings.some(({ severity }) => severities.includes(severity));
  if (has('unsafe', 'error')) return 'anomaly';
  return has('inconclusive', 'warning') ? 'warning' : '';
}

/** The faults that the user can add: button label, label on a lane and a shorter one, initial duration in seconds, and icon path. A link is cut by a click on it, and has no button. */
export const TOOLS: Record<string, { label: string; past: string; brief?: string; length: number; icon: string }> = {
  partition: { label: 'Partition', past: 'partitioned', length: 15, icon: 'M1.5 8h4.5M10 8h4.5M6.5 4l3 8' },
  pause: { label: 'Pause', past: 'paused', length: 15, icon: 'M5.5 3.5v9M10.5 3.5v9' },
  crash: { label: 'Crash', past: 'crashed', length: 8, icon: 'M4 4l8 8M12 4l-8 8' },
  drift: { label: 'Slow clock', past: 'slow clock', brief: 'slow', length: 25, icon: 'M8 2.5a5.5 5.5 0 1 0 .01 0M8 5v3.2l2 1.3' },
  cut: { label: 'Cut', past: 'link cut', brief: 'cut', length: 15, icon: '' },
};
