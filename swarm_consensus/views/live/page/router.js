// Hash routes: `#/PAGE` shows a page, and `#/PAGE/KIND/ID` also opens the detail sheet beside it.
// An address without a page shows the first screen, which depends on the swarm.

import { button, byId, chip, make, update } from './elements.js';

const TABS = ['answers', 'map', 'tasks', 'missions', 'schedules', 'searches', 'shift', 'decisions', 'history', 'consensus'];

const pages = new Map();
const details = new Map();
const badges = new Map();
let home = TABS[0];
let used = new Set();
let offersUnused = false;
let showsUnused = false;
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

/** Show a count on the first tab, so that it is seen from every page; 0 hides it. */
export function badge(name, count, tone) {
  badges.set(name, [count, tone]);
  drawTabs();
}

/** Set the page of the first screen, and the names of the pages whose features are in use. Only a fleet is offered the others. */
export function setTabs(first, names, isFleet) {
  const hasMoved = first !== home;
  home = first;
  used = names;
  offersUnused = isFleet;
  if (hasMoved && current.name) route();
  else drawTabs();
}

// The other tabs are behind a button, because the first use of a feature may be on its page.
function drawTabs() {
  const counts = [...badges].filter(([, [number]]) => number > 0)
    .map(([label, [number, tone]]) => chip([number, make('span', ` ${label}`, 'visually-hidden')], tone));
  const tab = (name) => make('a', [pages.get(name).title, name === home && counts], '',
    { href: `#/${name}`, 'data-key': name, 'aria-current': name === current.name && 'page' });
  const isShown = (name) => name === home || name === current.name || used.has(name);
  const names = [...new Set([home, ...TABS])].filter((name) => pages.has(name));
  const toggle = () => {
    showsUnused = !showsUnused;
    drawTabs();
  };
  update(byId('tabs'), names.filter((name) => showsUnused || isShown(name)).map(tab),
    offersUnused && !names.every(isShown) && button(showsUnused ? 'Fewer' : 'More', toggle, 'quiet', { 'aria-expanded': `${showsUnused}` }));
}

function parse(hash) {
  const [, first, kind, ...rest] = hash.split('/');
  const name = pages.has(first) ? first : home;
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
  byId('page').scrollTop = 0;
  unmountPage = pages.get(current.name).mount(replace(byId('page'), `page page-${current.name}`));
}

function showDetail() {
  const { kind, id } = current;
  unmountDetail?.();
  unmountDetail = null;
  if (!byId('sheet').contains(document.activeElement)) opener = document.activeElement;
  byId('sheet').hidden = !kind;
  const element = replace(byId('sheet-body'), `detail detail-${kind}`);
  if (!kind) {
    (opener?.isConnected ? opener : byId('page')).focus({ preventScroll: true });
    return;
  }
  byId('sheet-kind').textContent = kind;
  byId('sheet').focus();
  unmountDetail = details.get(kind)(element, id);
}

function route() {
  const before = current;
  current = parse(location.hash);
  drawTabs();
  if (current.name !== before.name) showPage();
  if (current.kind !== before.kind || current.id !== before.id) showDetail();
  window.dispatchEvent(new Event('route'));
}

export function start() {
  byId('sheet-close').onclick = close;
  window.addEventListener('keydown', (event) => {
    if (event.key === 'Escape' && current.kind && !event.defaultPrevented) close();
  });
  window.addEventListener('hashchange', route);
  route();
}
