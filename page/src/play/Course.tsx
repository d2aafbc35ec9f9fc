// The course: its menu, the text of a lesson, and the table that compares the approaches.
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { counted } from '../drawing';
import { isSame } from './address';
import { ask } from './engine';
import { visit } from './navigation';
import type { ComparisonTable, Lesson, Setup, Start } from './setup';
import { type State, act, change, notify, set, startOver, step as takeStep } from './state';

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

export const showAnswer = () => set({ watching: false });

/** The student predicts, watches, and reads the answer. The steps share one place below the question, as high as the highest, so that the lanes do not shift. */
export function LessonText({ state, lesson }: { state: State; lesson: Lesson }) {
  const { start, setup, prediction, acted, watching } = state;
  const isFenced = state.wasFenced && lesson.fenced_answer !== '', answer = isFenced ? lesson.fenced_answer : lesson.answer;
  const steps = useRef<HTMLDivElement>(null), wasWatching = useRef(false);
  const next = start.menu[start.menu.findIndex(({ name }) => name === start.name) + 1];
  const isChanged = !start.rows.length && !isSame(setup, lesson.after);
  let step = 'predict';
  if (acted) step = watching ? 'watch' : 'answer';
  const shownIn = (name: string) => ({ class: step === name ? name : `${name} hidden`, tabindex: -1 });
  // The button that had the focus is now hidden. The next button does not get it, or one key press too many would skip a step.
  useLayoutEffect(() => {
    if (steps.current!.contains(document.activeElement)) steps.current!.querySelector<HTMLElement>(`.${step}`)!.focus({ preventScroll: true });
    if (step === 'answer' && wasWatching.current) steps.current!.scrollIntoView({ block: 'nearest' });
    wasWatching.current = watching;
  }, [step]);
  return (
    <section class="lesson" data-step={step}>
      <div>
        <h1>{start.title}</h1>
        <p>{start.description}</p>
        <div class="code">How to implement it: {lesson.code.map((file) => <Source key={file.path} {...file} />)}</div>
      </div>
      <div class="steps" ref={steps} aria-live="polite">
        <h2 id="prompt">{lesson.prompt}</h2>
        <div {...shownIn('predict')}>
          <div class="choices" role="radiogroup" aria-labelledby="prompt">
            {Object.entries(lesson.choices).map(([key, text]) => (
              <label key={key}><input type="radio" name="prediction" checked={key === prediction} onChange={() => takeStep({ prediction: key })} />{text}</label>
            ))}
          </div>
          <p class="buttons"><button class="primary" onClick={act}>{lesson.action}</button><small>{!prediction && 'Predict first, if you like.'}</small></p>
        </div>
        <div {...shownIn('watch')}>
          {prediction && <p class="prediction">Your prediction: {lesson.choices[prediction]}</p>}
          <p>{lesson.watch}</p>
          <p class="buttons"><button class="primary" onClick={showAnswer}>Show the answer</button></p>
        </div>
        <div {...shownIn('answer')}>
          <h3><span>{isFenced ? 'Answer, with fencing tokens:' : 'Answer:'}</span> {lesson.choices[answer]}</h3>
          <p class="notice">{isChanged && <b>{isFenced ? 'Without fencing tokens: ' : 'Before your own changes: '}</b>}{lesson.notice}</p>
          <p class="buttons">
            <button class="primary" onClick={() => visit(next?.name ?? start.free_play)}>{next ? 'Continue' : 'Go on to free play'}</button>
            <button class="link" onClick={startOver}>Start over</button>
            <Feedback prediction={prediction} answer={answer} lesson={lesson} />
          </p>
        </div>
      </div>
    </section>
  );
}

function Feedback({ prediction, answer, lesson }: { prediction: string; answer: string; lesson: Lesson }) {
  if (!prediction) return <small />;
  if (prediction === answer) return <small><b class="right">✓ Your prediction was right.</b></small>;
  return <small><b class="warning">✗ You predicted:</b> {lesson.choices[prediction]}</small>;
}

/** A button that shows a source file. The file comes with the lesson, so that no network is needed. */
function Source({ path, text }: Lesson['code'][number]) {
  const dialog = useRef<HTMLDialogElement>(null), length = counted(text.trimEnd().split('\n').length, 'line');
  return <>
    <button class="link" aria-haspopup="dialog" onClick={() => dialog.current!.showModal()}>{path.split('/').at(-1)} ({length})</button>
    <dialog ref={dialog} aria-label={path} onClick={(e) => e.target === e.currentTarget && dialog.current!.close()}>
      <header><b>{path}</b> {length}<button class="link" onClick={() => dialog.current!.close()}>Close</button></header>
      <pre tabindex={0} autofocus>{text}</pre>
    </dialog>
  </>;
}

/** The table of `leadersim compare`. It is measured while the student watches, so its figures cannot be out of date. */
export function Comparison({ state: { start, setup } }: { state: State }) {
  const [{ table, seeds }, show] = useState({ table: { columns: [], rows: [], notes: [] } as ComparisonTable, seeds: 0 });
  useEffect(() => {
    let isShown = true;
    const measure = async () => {
      const cells = start.rows.length * Object.keys(start.protocols).length;
      for (let count = 1; isShown && count <= start.compared_seeds * cells; count++) {
        const measured = await ask('compare', start.source, count);
        if (measured) show({ table: measured, seeds: count / cells });
      }
    };
    measure().catch((error: Error) => notify('top', error.message));
    return () => { isShown = false; };
  }, [start]);
  const isBusy = seeds < start.compared_seeds;
  const run = useRef<HTMLParagraphElement>(null);
  const watch = (row: Setup) => {
    change(row);
    run.current!.scrollIntoView();
  };
  const opened = start.rows.find((example) => example.setup.row === setup.row);
  return <>
    <table class="comparison" aria-busy={isBusy}>
      <caption>
        {table.notes.map((note) => <div>{note}</div>)}
        <div>{isBusy && 'Measuring… '}Each row sums up {counted(seeds, 'run')}. Click a protocol to watch one of its runs. The table ignores your changes below.</div>
      </caption>
      <thead><tr><td />{table.columns.map((title) => <th scope="col">{title}</th>)}</tr></thead>
      {seeds > 0 && start.rows.map((example) => (
        <tbody key={example.setup.row}>
          <tr><th scope="rowgroup" colSpan={table.columns.length + 1}>{example.title}</th></tr>
          {table.rows.filter((row) => row.setup.row === example.setup.row).map((row) => (
            <tr key={row.setup.protocol}>
              <th scope="row"><button aria-pressed={isSame(row.setup, setup)} onClick={() => watch(row.setup)}>{start.protocols[row.setup.protocol]}</button></th>
              {row.cells.map((text) => <td>{text}</td>)}
            </tr>
          ))}
        </tbody>
      ))}
    </table>
    <p class="subject" ref={run}>{opened && <>This run starts from the example <b>{setup.row}:</b>{opened.description}</>}</p>
  </>;
}
