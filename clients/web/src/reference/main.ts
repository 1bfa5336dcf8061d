/** The API reference page: every operation in `/v1/openapi.json`, with a form to try it. */
import '../styles/reference.css';
import { groupOperations, type OpenApi, type Operation } from './document.ts';
import { element } from './element.ts';
import { renderOperation } from './operation-view.ts';
import { PageSession } from './session.ts';

const session = new PageSession();

async function renderPage(): Promise<void> {
  const main = element('main', {});
  document.body.append(renderHeader(), main);
  const answer = await fetch('/v1/openapi.json').catch(() => undefined);
  if (answer?.ok !== true) {
    main.append(element('p', { role: 'alert' }, 'Can’t reach the server. Reload the page.'));
    return;
  }
  const api = (await answer.json()) as OpenApi;
  const groups = [...groupOperations(api)];
  main.append(renderContents(groups.map(([tag]) => tag)), renderOperations(groups, api));
  const linked = document.querySelector(`details[id="${CSS.escape(location.hash.slice(1))}"]`);
  if (linked instanceof HTMLDetailsElement) {
    linked.open = true;
    linked.scrollIntoView();
  }
}

function renderHeader(): HTMLElement {
  return element(
    'header',
    {},
    element('a', { href: '/', class: 'home' }, element('img', { src: '/icon.svg', alt: 'Parley' })),
    element('h1', {}, 'API'),
    renderAccount(),
  );
}

/** Shows the sign-in form or the signed-in user. */
function renderAccount(): HTMLElement {
  const place = element('div', { class: 'account' });
  const errorLine = element('p', { role: 'alert', class: 'trouble' });
  const username = element('input', {
    'aria-label': 'Username or email',
    placeholder: 'Username or email',
  });
  username.autocomplete = 'username';
  username.required = true;
  const password = element('input', { 'aria-label': 'Password', placeholder: 'Password' });
  password.type = 'password';
  password.autocomplete = 'current-password';
  password.required = true;
  const enter = element('button', { class: 'button', type: 'submit' }, 'Sign in');
  const form = element('form', {}, username, password, enter, errorLine);
  const leave = element('button', { class: 'button', type: 'button' }, 'Sign out');
  const show = (): void => {
    if (session.isOpen)
      place.replaceChildren(
        element('span', { role: 'status' }, `Signed in as ${session.username}`),
        leave,
      );
    else place.replaceChildren(form);
  };
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    errorLine.textContent = '';
    enter.disabled = true;
    void session
      .open(username.value, password.value)
      .then(() => {
        password.value = '';
        show();
        leave.focus();
      })
      .catch((error: unknown) => {
        errorLine.textContent = error instanceof Error ? error.message : String(error);
        password.focus();
      })
      .finally(() => (enter.disabled = false));
  });
  leave.addEventListener('click', () => {
    void session.close().finally(() => {
      show();
      username.focus();
    });
  });
  show();
  return place;
}

function renderContents(tags: readonly string[]): HTMLElement {
  const links = tags.map((tag) => element('li', {}, element('a', { href: `#${tag}` }, tag)));
  return element('nav', { 'aria-label': 'API sections' }, element('ul', {}, ...links));
}

function renderOperations(
  groups: readonly (readonly [string, readonly Operation[]])[],
  api: OpenApi,
): HTMLElement {
  const find = element('input', { type: 'search', id: 'find', placeholder: 'members, POST …' });
  const label = element('label', { for: 'find' }, 'Search endpoints');
  const none = element('p', { class: 'muted', role: 'status' });
  const sections = groups.map(([tag, operations]) => {
    const views = operations.map((operation) => ({
      text: `${operation.verb} ${operation.path} ${operation.id}`.toLowerCase(),
      view: renderOperation(operation, api, session),
    }));
    const shown = views.map(({ view }) => view);
    return { views, section: element('section', { id: tag }, element('h2', {}, tag), ...shown) };
  });
  find.addEventListener('input', () => {
    const words = find.value.toLowerCase().split(/\s+/);
    let found = 0;
    for (const { views, section } of sections) {
      for (const { text, view } of views) view.hidden = !words.every((word) => text.includes(word));
      const left = views.filter(({ view }) => !view.hidden).length;
      section.hidden = left === 0;
      found += left;
    }
    none.textContent = found === 0 ? 'No matching endpoints.' : '';
  });
  const intro = element(
    'p',
    { class: 'muted' },
    'Sign in, open an endpoint and send a real request to this server. The OpenAPI document is at ',
    element('a', { href: '/v1/openapi.json' }, 'openapi.json'),
    '.',
  );
  return element(
    'div',
    { class: 'calls' },
    intro,
    element('div', { class: 'field find' }, label, find),
    none,
    ...sections.map(({ section }) => section),
  );
}

void renderPage();
