// Hash routes: `#/PAGE` shows a page, and `#/PAGE/KIND/ID` also opens the detail sheet beside it.

import { make } from './elements.js';

const TABS = ['map', 'tasks', 'missions', 'decisions', 'history', 'consensus'];
const $ = (id) => document.getElementById(id);

const pages = new Map();
const details = new Map();
let current = { name: '', kind: '', id: '' };
let unmountPage;
let unmountDetail;
// The element that gets the focus back when the sheet closes.
let opener;

/** Register a tab. `mount(element)` fills an empty element and may return its clean-up. */
export function page(name, title, mount) {
  pages.set(name, { title, mount });
}

/** Register a kind of detail sheet. `mount(element, id)` may return its clean-up. */
export function detail(kind, mount) {
  details.set(kind, mount);
}

const address = (kind, id) => `#/${current.name}/${kind}/${encodeURIComponent(id)}`;

export function open(kind, id) {
  location.hash = address(kind, id);
}

export function close() {
  location.hash = `#/${current.name}`;
}

export function link(kind, id, text = id) {
  return make('a', text, '', { href: address(kind, id) });
}

/** Return the {kind, id} of the open sheet, or null. `window` gets a 'route' event on changes. */
export const selected = () => (current.kind ? { kind: current.kind, id: current.id } : null);

function parse(hash) {
  const [, first, kind, ...rest] = hash.split('/');
  const name = pages.has(first) ? first : TABS[0];
  if (!details.has(kind) || !rest.length) return { name, kind: '', id: '' };
  // Unlike decodeURIComponent, this accepts a malformed address.
  const escaped = rest.join('/').replace(/[+&]/g, encodeURIComponent);
  return { name, kind, id: new URLSearchParams(`id=${escaped}`).get('id') };
}

// Each mount gets a new element, so that a late response cannot draw into its successor.
function replace(parent, className) {
  const element = make('div', '', className);
  parent.replaceChildren(element);
  return element;
}

function showPage() {
  unmountPage?.();
  unmountPage = null;
  document.body.dataset.page = current.name;
  for (const tab of $('tabs').children) {
    tab.ariaCurrent = tab.hash === `#/${current.name}` ? 'page' : null;
  }
  unmountPage = pages.get(current.name).mount(replace($('page'), `page page-${current.name}`));
}

function showDetail() {
  const { kind, id } = current;
  unmountDetail?.();
  unmountDetail = null;
  if ($('sheet').hidden) opener = document.activeElement;
  $('sheet').hidden = !kind;
  const element = replace($('sheet-body'), `detail detail-${kind}`);
  if (!kind) {
    (opener?.isConnected ? opener : $('page')).focus({ preventScroll: true });
    return;
  }
  $('sheet-kind').textContent = kind;
  $('sheet').focus();
  unmountDetail = details.get(kind)(element, id);
}

function route() {
  const before = current;
  current = parse(location.hash);
  if (current.name !== before.name) showPage();
  if (current.kind !== before.kind || current.id !== before.id) showDetail();
  window.dispatchEvent(new Event('route'));
}

export function start() {
  $('tabs').append(...TABS.filter((name) => pages.has(name))
    .map((name) => make('a', pages.get(name).title, '', { href: `#/${name}` })));
  $('sheet-close').onclick = close;
  window.addEventListener('keydown', (event) => {
    const taken = event.defaultPrevented || document.querySelector('dialog[open]');
    if (event.key === 'Escape' && current.kind && !taken) close();
  });
  window.addEventListener('hashchange', route);
  route();
}
