import { render } from 'preact';
import { Page, ErrorMessage } from './Page';
import { begin, now } from './state';

const root = document.getElementById('page')!;
begin(() => now().setup && render(<Page state={now()} />, root))
  .catch((error: Error) => render(<main><ErrorMessage error={error.message} /></main>, root));
