// The record of work: the orders, controls, stops and findings of some days, and their export.

import { ApiError, get, poll, request } from './api.js';
import { button, chip, make, options, row, table, update } from './elements.js';
import { clock, counted, grouped } from './format.js';
import { moment, toneOf } from './history_notes.js';
import { prose, stopOrigins } from './prose.js';
import { link } from './router.js';
import { now } from './store.js';
import { reasonText } from './work_list.js';

const KINDS = [['', 'All'], ['order', 'Orders'], ['mission', 'Missions'], ['control', 'Controls'], ['stop', 'Stops'], ['finding', 'Findings']];
const SHEETS = { order: 'task', mission: 'mission' };
const HEADINGS = ['Name', 'Status', 'Kind', 'Time', 'Asked by', 'Places', 'Robot', 'Ordered', 'Started', 'Ended', 'Reason'];
const PAGE_ROWS = 50;
const REFRESH_MS = 10_000;
const TYPING_MS = 250;

const seconds = (text) => Date.parse(text) / 1e3;

/** Return a local day as a date input has it. */
const dayOf = (date) => [date.getFullYear(), date.getMonth() + 1, date.getDate()].map((part) => `${part}`.padStart(2, '0')).join('-');

/** Return the start of a later or earlier local day; a day does not always have 24 hours. */
const midnight = (date, days) => new Date(date.getFullYear(), date.getMonth(), date.getDate() + days);

/** Return the table row of an order or event. A time has its date unless it lies on `day`. */
function workRow(item, day) {
  function time(text) {
    if (!text) return '';
    const date = dayOf(new Date(text));
    return [make('span', date === day ? '' : `${date} `, 'nowrap'), make('wbr'), clock(seconds(text)),
      item.late && [' ', make('span', 'or earlier', 'warn nowrap')]];
  }
  const name = item.kind === 'stop' ? `the stop ${stopOrigins([item.name])}` : item.name;
  // The time of an order changes with its status, and its link must keep the focus.
  return row(`${item.ordered_at ?? item.time} ${item.name}`, [
    SHEETS[item.kind] ? link(SHEETS[item.kind], item.name) : name,
    chip(item.status.toLowerCase().replaceAll('_', ' '), toneOf(item.status)),
    item.kind,
    time(item.time),
    [item.asked_by, item.through && make('span', ` through ${item.through}`, 'muted')],
    [item.at, item.to].filter(Boolean).join(' → '),
    item.robots.join(', '),
    time(item.ordered_at),
    time(item.started_at),
    time(item.ended_at),
    item.kind === 'finding' ? prose(item.reason) : reasonText(item),
  ]);
}

function gapNotice({ since, until, reason }) {
  const limits = [since && ` from ${moment(seconds(since))}`, until && ` until ${moment(seconds(until))}`];
  return make('p', [make('strong', ['Rows may be missing or wrong', limits]), `: ${reason}.`], 'notice warn');
}

function totalsLine(totals, hasGaps) {
  const counts = Object.entries(totals).map(([end, count]) => chip(`${grouped(count)} ${end}`, count ? toneOf(end.toUpperCase()) : ''));
  return make('div', [`Orders that ended in this period${hasGaps ? ', as far as recorded' : ''}:`, counts], 'toolbar', { id: 'record-totals' });
}

function sourceLine({ kept_since: keptSince, read_from: robots }) {
  const kept = keptSince ? `Kept since ${moment(seconds(keptSince))}` : 'Nothing is recorded yet';
  return make('p', `${kept}; read from ${robots.join(', ')}. Times are in your time zone.`, 'muted');
}

/** Save a response as a file. A plain link would not send the token that a private dashboard needs. */
async function download(path, name) {
  const response = await request(path);
  const content = await response.blob().catch((error) => {
    throw new ApiError(`incomplete answer from the dashboard: ${error.message}`, 0);
  });
  const href = URL.createObjectURL(content);
  make('a', '', '', { href, download: name }).click();
  URL.revokeObjectURL(href);
}

/**
 * Fill `element` with the record. `onOrders()` is called for each page that shows an order.
 * Returns `{load(), close()}`; `load` starts again at the first page.
 */
export function createWorkRecord(element, onOrders) {
  const [first, last] = ['record-day', 'record-last-day'].map((id) => make('input', '', '', { type: 'date', id, min: '1971-01-01', max: '9998-12-31' }));
  first.required = true;
  const kind = make('select', '', '', { id: 'record-kind' });
  options(kind, KINDS);
  const search = make('input', '', '', { type: 'search', id: 'record-search' });
  const csv = button('Export CSV', exportCsv);
  const exportProblem = make('p', '', 'notice bad', { hidden: true, role: 'alert' });
  const body = make('div', make('p', 'Loading…', 'muted'), 'stack work-cards', { id: 'record-rows' });
  const dayFromToday = (days) => dayOf(midnight(new Date(1e3 * now()), days));
  const dayButton = (text, days) => button(text, () => {
    first.value = dayFromToday(days);
    last.value = '';
    load();
  });
  first.value = dayFromToday(0);
  element.append(make('div', [make('h2', 'Record of work'), csv], 'toolbar work-title'), make('div', [
    make('label', ['Day', first], 'field'), make('label', ['Last day (optional)', last], 'field'),
    dayButton('Today', 0), dayButton('Yesterday', -1),
    make('label', ['Kind', kind], 'field'), make('label', ['Search', search], 'field history-grow'),
  ], 'toolbar record-filters'), exportProblem, body);

  // The `after` of each page after the first.
  let pages = [];
  let stop;
  let typing;

  const lastDay = () => last.value || first.value;
  const isValid = () => first.validity.valid && last.validity.valid && lastDay() >= first.value;

  function filters() {
    const limit = (day, days) => midnight(new Date(`${day}T12:00`), days).toISOString();
    const text = search.value.trim();
    return { since: limit(first.value, 0), until: limit(lastDay(), 1), ...kind.value && { kind: kind.value }, ...text && { text } };
  }

  function load(wanted = []) {
    stop?.();
    pages = wanted;
    exportProblem.hidden = true;
    csv.disabled = true;
    if (!isValid()) {
      update(body, make('p', 'Choose a day. The last day must not be before it.', 'notice warn'));
      return;
    }
    // The rows of the previous filter stay until the response comes, but look outdated.
    body.ariaBusy = 'true';
    const query = new URLSearchParams({ ...filters(), limit: PAGE_ROWS, ...pages.length && { after: pages.at(-1) } });
    stop = poll(() => get(`/api/history/work?${query}`), REFRESH_MS, draw, (error) => {
      body.ariaBusy = null;
      csv.disabled = true;
      update(body, make('p', `The record cannot be read: ${error.message}`, 'notice bad'));
    });
  }

  function draw(found) {
    const { items, gaps, next } = found;
    const onlyDay = lastDay() === first.value ? first.value : '';
    const isFiltered = kind.value || search.value.trim();
    body.ariaBusy = null;
    csv.disabled = false;
    update(body,
      gaps.length > 0 && make('div', gaps.map(gapNotice), 'history-notes', { 'data-key': 'gaps', id: 'record-gaps' }),
      totalsLine(found.totals, gaps.length > 0),
      items.length
        ? table('Record of work', HEADINGS, items.map((item) => workRow(item, onlyDay)))
        : make('p', isFiltered ? 'No row of this period matches.' : 'Nothing is recorded for this period.', 'empty'),
      (next || pages.length > 0) && make('div', [
        button('Newer', () => load(pages.slice(0, -1)), '', { disabled: !pages.length }),
        button('Older', () => load([...pages, next]), '', { disabled: !next }),
        make('span', `Page ${pages.length + 1}: ${counted(items.length, 'row')}`, 'muted'),
      ], 'toolbar', { 'data-key': 'pages' }),
      sourceLine(found));
    if (items.some((item) => item.kind === 'order')) onOrders();
  }

  async function exportCsv() {
    exportProblem.hidden = true;
    const days = [...new Set([first.value, lastDay()])].join('_');
    try {
      await download(`/api/history/work.csv?${new URLSearchParams(filters())}`, `work_${days}.csv`);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      Object.assign(exportProblem, { hidden: false, textContent: `The export has failed: ${error.message}` });
    }
  }

  for (const input of [first, last, search]) {
    input.oninput = () => {
      // An answer to the previous filter must not be drawn with the new one.
      stop?.();
      csv.disabled = true;
      clearTimeout(typing);
      typing = setTimeout(() => load(), TYPING_MS);
    };
  }
  kind.onchange = () => load();
  return {
    load,
    close() {
      clearTimeout(typing);
      stop?.();
    },
  };
}
