// The course: its menu, the text of a lesson, and the table that compares the approaches.
import { useEffect, useState } from 'preact/hooks';
import { ask } from './engine';
import { type Lesson, type Outcome, type Setup, type Start, isSame, tone } from './setup';
import { type State, act, change, restart, set, visit } from './state';

export function Menu({ start: { menu, name, free_play } }: { start: Start }) {
  const names = [...menu.map((each) => each.name), free_play], index = names.indexOf(name);
  return (
    <nav aria-label="Course">
      <b>Leader election</b>
      <button aria-label="Previous lesson" disabled={index < 1} onClick={() => visit(names[index - 1])}>‹</button>
      <select aria-label="Lesson" value={name} onChange={(e) => visit(e.currentTarget.value)}>
        {[...new Set(menu.map(({ part }) => part))].map((part) => (
          <optgroup label={part}>{menu.map((each, i) => each.part === part && <option value={each.name}>{i + 1}. {each.title}</option>)}</optgroup>
        ))}
        <option value={free_play}>Free play</option>
      </select>
      <button aria-label="Next lesson" disabled={name === free_play} onClick={() => visit(names[index + 1])}>›</button>
      {name !== free_play && <a href={`#scenario=${free_play}`}>Free play</a>}
    </nav>
  );
}

/** Both steps share one place, as high as the higher of them, so that the lanes do not shift. */
export function LessonText({ state: { start, setup, acted }, lesson }: { state: State; lesson: Lesson }) {
  const next = start.menu[start.menu.findIndex(({ name }) => name === start.name) + 1];
  const isChanged = !lesson.rows.length && !isSame(setup, lesson.after);
  return (
    <section class="lesson">
      <div><h1>{start.title}</h1><p>{start.description}</p></div>
      <div class="steps" aria-live="polite">
        <div class={acted ? 'hidden' : ''}>
          <h2>Try it</h2>
          <p>{lesson.prompt}</p>
          <button class="primary" onClick={act}>{lesson.action}</button>
        </div>
        <div class={acted ? '' : 'hidden'}>
          <h2>{isChanged ? 'Before your own changes' : 'What to notice'}</h2>
          <p class="notice">{lesson.notice}</p>
          <button class="primary" onClick={() => visit(next?.name ?? start.free_play)}>{next ? 'Continue' : 'Go on to free play'}</button>
          <button class="link" onClick={restart}>Start over</button>
        </div>
      </div>
    </section>
  );
}

const SEEDS = 5, STAGGER = 0.4;
type Run = { setup: Setup; outcome: Outcome };

/** The table is measured while the student watches, one seed after another, so its figures cannot be out of date. */
export function Comparison({ state: { start, setup }, rows }: { state: State; rows: Lesson['rows'] }) {
  const [runs, setRuns] = useState(new Map<Setup, Run[]>());
  const cells = rows.flatMap((row) => Object.values(row.cells)).filter((cell) => cell !== null);
  useEffect(() => {
    let isShown = true;
    const measure = async () => {
      for (let seed = 1; seed <= SEEDS; seed++) {
        for (const cell of cells) {
          if (!isShown) return;
          // A fault at one fixed time would always hit the same point between two renewals.
          const faults = cell.faults.map((fault) => ({ ...fault, at: fault.at! + (seed - 1) * STAGGER }));
          const seeded = { ...cell, seed, faults }, outcome = await ask('glance', start.name, seeded);
          setRuns((old) => new Map(old).set(cell, [...(old.get(cell) ?? []), { setup: seeded, outcome }]));
        }
      }
    };
    measure().catch((error: Error) => set({ error: error.message }));
    return () => { isShown = false; };
  }, [rows]);
  const isBusy = runs.get(cells.at(-1)!)?.length !== SEEDS;
  return (
    <table class="comparison" aria-busy={isBusy}>
      <caption>{isBusy && 'Measuring… '}Median downtime of {SEEDS} simulated runs. Each fault lasts {cells[0].faults[0].for} s. The table ignores your changes below, such as another TTL. Click a cell to see one of its runs.</caption>
      <thead><tr><td />{Object.keys(rows[0].cells).map((title) => <th scope="col">{title}</th>)}</tr></thead>
      <tbody>{rows.map((row) => (
        <tr>
          <th scope="row">{start.protocols[row.protocol]}<small>needs {row.needs}</small></th>
          {Object.values(row.cells).map((cell) => <td>{cell ? <Cell runs={runs.get(cell)} open={setup} /> : <small>has none</small>}</td>)}
        </tr>
      ))}</tbody>
    </table>
  );
}

function Cell({ runs, open }: { runs?: Run[]; open: Setup }) {
  if (!runs) return <>…</>;
  const median = [...runs].sort((a, b) => a.outcome.values[2] - b.outcome.values[2])[runs.length >> 1];
  const unsafe = runs.filter(({ outcome }) => tone(outcome.findings) === 'anomaly');
  return (
    <button aria-pressed={runs.some(({ setup }) => isSame(setup, open))} onClick={() => change((unsafe[0] ?? median).setup)}>
      {median.outcome.texts[2]}
      {unsafe.length ? <small class="anomaly">unsafe in {unsafe.length} of {runs.length}</small> : <small>no harm</small>}
    </button>
  );
}
