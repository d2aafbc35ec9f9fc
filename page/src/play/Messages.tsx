// Errors and notices. Each is shown beside the controls that caused it.
import type { ComponentChildren } from 'preact';
import { type Place, type State, undo } from './state';

const ADVICE: Partial<Record<Place, string>> = { faults: 'Move or remove the fault.', timeouts: 'Enter another value.' };

/** The messages of one place. */
export function Messages({ state: { error, place, notice, earlier }, at }: { state: State; at: Place }) {
  return <>
    {error && place === at && (
      <p class="alert" role="alert"><b class="anomaly">Error:</b> {error} {ADVICE[at]} {earlier.length > 0 && <button class="link" onClick={undo}>Take back the change</button>}</p>
    )}
    {notice?.place === at && <p class="alert" role="status">{notice.text}</p>}
  </>;
}

/** An error that leaves nothing else to show. */
export const Failure = ({ title, error, children }: { title: string; error: string; children?: ComponentChildren }) => (
  <div class="headline" role="alert">
    <h1>{title}</h1>
    <p><b class="anomaly">Error:</b> {error} {children}</p>
  </div>
);
