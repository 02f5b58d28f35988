/** What a tab without the access token shows. Its URL is kept, so a link to a lock leads there afterwards. */
import { h } from './dom.ts';
import { hasToken, useToken } from './server.ts';

export function signInForm(refusal: string): HTMLElement {
  const input = h('input', { type: 'password', required: true, autocomplete: 'off' });
  const onsubmit = (event: Event) => {
    event.preventDefault();
    useToken(input.value.trim());
  };
  return h(
    'form',
    { class: 'sign-in', onsubmit },
    h('h2', {}, 'This tab needs the access token'),
    hasToken &&
      h(
        'p',
        { class: 'problem', role: 'alert' },
        'The token that this tab has sent is wrong. A dashboard without a fixed token gets a new one each time it starts.',
      ),
    h(
      'p',
      {},
      'It is at the end of the URL that “holdfast ui” has printed. In an application, it is the “token” option of dashboard().',
    ),
    h('label', {}, 'Paste the token, or that whole URL', input),
    h('div', { class: 'buttons' }, h('button', {}, 'Open')),
    h('p', { class: 'dim' }, `The server says: ${refusal}`),
  );
}
