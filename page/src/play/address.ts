// A scenario and its setup as the part of a link after `#`. Links of earlier releases must keep their meaning.
import { type FaultSetup, type Setup, type Start, TOOLS } from './setup';

const NUMBER = String.raw`\d+(?:\.\d+)?(?:e-\d+)?`;
const FAULT = new RegExp(`^([^@]*)@(${NUMBER})?:(${NUMBER})?$`), NUMBERS = new RegExp(`^${NUMBER}(,${NUMBER})*$`);

/** Encode a setup, as in `scenario=leader-crash&protocol=raft&seed=7&fence=on&raft.heartbeat_interval=0.1&partition=leader,n2@12:18` (at 12 s, for 18 s). */
export function toAddress(source: string, setup: Setup): string {
  const faults = setup.faults.map((fault) => `${fault.of ?? fault.kind}=${(fault.who ?? []).map(encodeURIComponent).join(',')}@${fault.at ?? ''}:${fault.for ?? ''}`);
  const fence = setup.fenced === null ? [] : [`fence=${setup.fenced ? 'on' : 'off'}`];
  const timeouts = Object.entries(setup.timeouts).flatMap(([protocol, changed]) => Object.entries(changed).map(([name, values]) => `${protocol}.${name}=${values}`));
  return [`scenario=${source}`, ...(setup.row ? [`row=${setup.row}`] : []), `protocol=${setup.protocol}`, `seed=${setup.seed}`, ...fence, ...timeouts, ...faults].join('&');
}

export const isEqual = (one: Setup, other: Setup) => toAddress('', one) === toAddress('', other);
/** Return whether two setups differ at most in their seeds. */
export const isSame = (one: Setup, other: Setup) => isEqual({ ...one, seed: other.seed }, other);

/** Decode a setup. A part that does not fit the scenario is an error, because leaving it out would give another run. */
export function fromAddress(address: string, start: Start): Setup {
  const parts = new URLSearchParams(address);
  const row = start.rows.find(({ setup }) => setup.row === parts.get('row'))?.setup, own = row ?? start.setup;
  // A link with a seed lists all of its faults. One without a seed changes how the lesson or the file begins.
  const defaults = parts.has('seed') ? { ...own, faults: [] } : row ?? start.lesson?.before ?? own;
  const setup: Setup = { ...defaults, row: own.row, timeouts: {} }, faults: FaultSetup[] = [];
  for (const [key, value] of parts) {
    const check = (holds: unknown, problem: string) => {
      if (!holds) throw Error(`the link has “${key}=${value}”, but ${problem}.`);
    };
    const isOfFile = /^\d+$/.test(key), [protocol, name] = key.split(/\.(.*)/);
    if (isOfFile || Object.hasOwn(TOOLS, key)) {
      const fault = isOfFile ? own.faults[+key] : { of: null, kind: key, moves: true };
      const [, who, at, length] = FAULT.exec(value) ?? [];
      check(fault, 'the scenario has no such fault');
      check(who !== undefined, 'a fault is written as in leader@12:18');
      faults.push({ ...fault, who: who ? who.split(',') : null, at: at ? +at : null, for: length ? +length : null });
      continue;
    }
    check(parts.getAll(key).length === 1, `it has another ${key} too`);
    if (key === 'protocol') {
      check(Object.hasOwn(start.protocols, value), 'this scenario does not offer that protocol');
      setup.protocol = value;
    } else if (key === 'seed') {
      check(/^\d+$/.test(value) && Number.isSafeInteger(+value), `a seed is a whole number up to ${Number.MAX_SAFE_INTEGER}`);
      setup.seed = +value;
    } else if (key === 'fence') {
      check(own.fenced !== null, 'this scenario has no store that could be fenced');
      check(value === 'on' || value === 'off', 'fencing is either on or off');
      setup.fenced = value === 'on';
    } else if (key === 'row') {
      check(row, 'this scenario has no such row');
    } else if (Object.hasOwn(start.timeouts, protocol)) {
      const offered = start.timeouts[protocol], isMain = name === 'timeout' && offered.some(({ is_main }) => is_main);
      const count = isMain ? 1 : offered.find((timeout) => timeout.name === name)?.values.length, values = value.split(',').map(Number);
      check(count, 'the page cannot change that setting');
      check(NUMBERS.test(value) && values.length === count, `that setting takes ${count === 1 ? 'one number' : 'two numbers'}`);
      (setup.timeouts[protocol] ??= {})[name] = values;
    } else {
      check(key === 'scenario' || key === 'digest', 'this page does not know what that means');
    }
  }
  return faults.length ? { ...setup, faults } : setup;
}
