// The student's work on one scenario: the setup and the progress in its lesson. The browser keeps it while the tab is open.
import { fromAddress, isEqual, isSame } from './address';
import type { Lesson, Setup, Start } from './setup';

export interface Step {
  setup: Setup;
  prediction: string; // it is no part of a link, where it would give another student a hint
  acted: boolean; // the action of the lesson has been taken
  wasFenced: boolean; // fencing was on before that action, which changes the answer of some lessons
}
/** `earlier` has the steps that Undo returns to, whether they can be run or not. */
export interface Work extends Step { earlier: Step[] }

/** Return the position in `earlier` of the step that Undo returns to, or -1. Steps that changed nothing do not count. */
export const lastStep = ({ earlier, setup, prediction, acted }: Work) =>
  earlier.findLastIndex((other) => !isEqual(other.setup, setup) || other.prediction !== prediction || other.acted !== acted);

/** Return the change that a lesson's action makes. The student's other changes stay. */
export function actionOf({ before, after }: Lesson, { faults }: Setup): Partial<Setup> {
  if (after.protocol !== before.protocol) return { protocol: after.protocol };
  if (after.fenced !== before.fenced) return { fenced: after.fenced };
  return { faults: [...faults, after.faults.at(-1)!] };
}

/** Return whether the action has been taken in a setup. Faults of the student's own leave the question open. */
export function includesAction(setup: Setup, lesson: Lesson | null): boolean {
  if (!lesson) return false;
  const { before, after } = lesson;
  if (after.protocol !== before.protocol) return setup.protocol === after.protocol;
  if (after.fenced !== before.fenced) return setup.fenced === after.fenced;
  return setup.faults.some(({ of }) => of === after.faults.at(-1)!.of);
}

/** Return whether a link opens its lesson at the answer. In a lesson with a table, it may name any run of that table. */
export const opensAnswer = (setup: Setup, { lesson, rows }: Start) => (rows.length ? !isSame(setup, lesson!.before) : includesAction(setup, lesson));

export function saveWork(source: string, { setup, prediction, acted, wasFenced, earlier }: Work) {
  try {
    sessionStorage.setItem(`work ${source}`, JSON.stringify({ setup, prediction, acted, wasFenced, earlier }));
  } catch {
    // The storage is full. Without outdated work in it, a reload takes the setup from the address.
    sessionStorage.removeItem(`work ${source}`);
  }
}

/** Return the work on a scenario as it was left. If there is none, it begins with the setup of `address`. */
export function loadWork(start: Start, address: string): Work {
  const saved = sessionStorage.getItem(`work ${start.source}`);
  if (saved) return JSON.parse(saved);
  const setup = fromAddress(address, start);
  return { setup, prediction: '', acted: opensAnswer(setup, start), wasFenced: false, earlier: [] };
}
