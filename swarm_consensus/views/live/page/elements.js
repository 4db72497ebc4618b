// Builds and updates elements. Text from the network only ever becomes text, never markup.

/**
 * Return a new element.
 * `content` is a string, a node or an array of them; null, undefined and false are left out.
 * An attribute that is true is set without a value; one that is false or null is not set.
 */
export function make(name, content = '', className = '', attributes = {}) {
  const made = document.createElement(name);
  made.append(...present([content]));
  if (className) made.className = className;
  for (const [key, value] of Object.entries(attributes)) {
    if (value === true) made.setAttribute(key, '');
    else if (value !== false && value != null) made.setAttribute(key, value);
  }
  return made;
}

export const byId = (id) => document.getElementById(id);

function present(content) {
  return content.flat(Infinity).filter((each) => each != null && each !== false && each !== '');
}

export function button(content, onClick, className = '', attributes = {}) {
  const made = make('button', content, className, { type: 'button', ...attributes });
  made.onclick = onClick;
  return made;
}

/** Return a status label. `tone` is good, warn, bad, busy or unknown; each has its own symbol. */
export const chip = (text, tone = '') => make('span', text, `chip ${tone}`.trim());

/** Return a list of [name, content] pairs; pairs without content are left out. */
export function facts(pairs) {
  const shown = pairs.filter((pair) => pair && present([pair[1]]).length);
  return make('dl', shown.map(([name, value]) => [make('dt', name), make('dd', value, '', { 'data-key': name })]), 'facts');
}

/** Return a table row; a cell is content or a `td`. `key` identifies the row for `update`. */
export function row(key, cells, className = '') {
  const made = cells.map((cell) => (cell?.nodeName === 'TD' ? cell : make('td', cell)));
  return make('tr', made, className, { 'data-key': key });
}

/** Return a table that scrolls sideways on a narrow screen, also by keyboard. */
export function table(label, headings, rows) {
  const titles = headings.map((text) => make('th', text, '', { scope: 'col' }));
  // A style sheet can show the heading in each cell instead.
  for (const each of present([rows])) [...each.cells].forEach((cell, at) => { cell.dataset.heading = titles[at]?.textContent ?? ''; });
  const head = make('thead', make('tr', titles));
  return make('div', make('table', [head, make('tbody', rows)]), 'scroll',
    { role: 'group', 'aria-label': label, tabindex: 0 });
}

/**
 * Like `replaceChildren`, but changes only what differs, so that focus, selection, scroll position
 * and a click in progress survive. Elements are matched by `data-key`, or else by their order.
 * Of the event handlers only `onclick` is taken over. Keep forms and canvases outside of `parent`.
 */
export function update(parent, ...content) {
  const focused = parent.contains(document.activeElement) ? document.activeElement : null;
  const ancestors = [];
  for (let each = focused?.parentElement; each; each = each.parentElement) ancestors.push(each);
  patchChildren(parent, content);
  // Moving or removing an element takes the focus from it.
  if (focused && focused !== document.activeElement) successorOf(focused, ancestors)?.focus({ preventScroll: true });
}

// Returns an element if it is still there, or else the nearest link to its address, or else the region around it.
// It is never another button, which the next key would press.
function successorOf(element, ancestors) {
  if (element.isConnected) return element;
  const remaining = ancestors.filter((each) => each.isConnected);
  const region = remaining.find((each) => each.hasAttribute('tabindex'));
  const links = remaining.slice(0, remaining.indexOf(region) + 1).flatMap((each) => [...each.querySelectorAll('a[href]')]);
  return links.find((each) => each.href === element.href) ?? region;
}

function patchChildren(parent, content) {
  const wanted = present(content).map((each) => (each instanceof Node ? each : new Text(each)));
  const kept = new Set(wanted);
  const unused = new Map();
  for (const old of parent.childNodes) {
    if (kept.has(old)) continue;
    if (!unused.has(identity(old))) unused.set(identity(old), []);
    unused.get(identity(old)).push(old);
  }
  const children = wanted.map((fresh) => {
    const old = fresh.parentNode !== parent && unused.get(identity(fresh))?.shift();
    return old ? patch(old, fresh) : fresh;
  });
  for (const old of [...unused.values()].flat()) old.remove();
  let next = parent.firstChild;
  for (const child of children) {
    if (child === next) next = next.nextSibling;
    else parent.insertBefore(child, next);
  }
}

const identity = (node) => `${node.nodeName} ${node.dataset?.key ?? ''}`;

function patch(old, fresh) {
  if (old instanceof Text) {
    if (old.data !== fresh.data) old.data = fresh.data;
    return old;
  }
  // The user opens and closes a `details` element.
  if (old.nodeName === 'DETAILS') fresh.open = old.open;
  for (const name of old.getAttributeNames()) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of fresh.attributes) {
    if (old.getAttribute(name) === value) continue;
    // The content security policy forbids the attribute, but allows the CSSOM.
    if (name === 'style') old.style.cssText = value;
    else old.setAttribute(name, value);
  }
  old.onclick = fresh.onclick;
  patchChildren(old, [...fresh.childNodes]);
  return old;
}

/** Set the [value, text] options of a list; the chosen one stays chosen. */
export function options(select, wanted) {
  update(select, wanted.map(([value, text]) => make('option', text, '', { value, 'data-key': value })));
}

/**
 * Return a function that cuts a list to `limit` items. It returns the items to show, and a button
 * that says how many are left out. The button shows or hides them by calling `redraw`.
 */
export function folding(limit, redraw) {
  let all = false;
  function toggle() {
    all = !all;
    redraw();
  }
  return (items) => [
    all ? items : items.slice(0, limit),
    items.length > limit
      && button(all ? 'Show fewer' : `Show ${items.length - limit} more`, toggle, 'quiet', { 'aria-expanded': `${all}` }),
  ];
}
