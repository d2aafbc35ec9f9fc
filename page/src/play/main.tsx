import { render } from 'preact';
import { Page, ErrorMessage } from './Page';
import { begin, now } from './state';

const root = document.getElementById('page')!;
begin(() => {
  const state = now();
  if (state.setup) render(<Page state={state} />, root);
  else if (state.error) render(<main><ErrorMessage error={state.error} /></main>, root);
});
