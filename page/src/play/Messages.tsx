// Errors and notices. Each is shown beside the controls that caused it.
import type { ComponentChildren } from 'preact';
import { type Place, type State, undo } from './state';
import { lastStep } from './work';

const ADVICE: Partial<Record<Place, string>> = { faults: 'Move or remove the fault.', timeouts: 'Enter another value.' };

/** The messages of one place. */
export function Messages({ state, at }: { state: State; at: Place }) {
  const { error, place, notice } = state;
  // The page must not scroll under a fault that is being dragged, so that message sticks to the edge of the screen instead.
  const shown = at === 'faults' ? { class: 'alert sticky' } : { class: 'alert', ref: reveal };
  return <>
    {error && place === at && (
      <p {...shown} role="alert"><b class="anomaly">Error:</b> {error} {ADVICE[at]} {lastStep(state) >= 0 && <button class="link" onClick={undo}>Take back the change</button>}</p>
    )}
    {notice?.place === at && <p {...shown} role="status">{notice.text}</p>}
  </>;
}

const reveal = (message: HTMLElement | null) => message?.scrollIntoView({ block: 'nearest' });

/** An error that leaves nothing else to show. One of several lines quotes the file, and points at a column. */
export const Failure = ({ title, error, children }: { title: string; error: string; children?: ComponentChildren }) => (
  <div class="headline" role="alert">
    <h1>{title}</h1>
    {error.includes('\n') ? <pre>{error}</pre> : <p><b class="anomaly">Error:</b> {error}</p>}
    <p>{children}</p>
  </div>
);
