// The fill patterns of a diagram. Ids are shared by the whole page, so each diagram begins its own with a prefix.
import { createContext } from 'preact';
import { useContext, useState } from 'preact/hooks';

let diagrams = 0;

/** Return a prefix that no other diagram has. Preact's `useId` would repeat it in each <leader-lanes>. */
export const useDiagramId = () => useState(() => `diagram${diagrams++}`)[0];

export const DiagramId = createContext('');

export function Patterns() {
  const id = useContext(DiagramId);
  return (
    <defs>
      <pattern id={`${id}-partitioned`} width="8" height="8" patternUnits="userSpaceOnUse" patternTransform="rotate(45)"><rect width="3.4" height="8" /></pattern>
      <pattern id={`${id}-paused`} width="7" height="8" patternUnits="userSpaceOnUse"><rect width="3" height="8" /></pattern>
    </defs>
  );
}
