// The page of decisions: current answers, the newest decisions and the objects, with one search.

import { get, poll } from './api.js';
import { button, chip, make, row, table, update } from './elements.js';
import { statusChip } from './evidence_sheet.js';
import { clock } from './format.js';
import { link, page } from './router.js';
import { watch } from './store.js';

const ROWS = 25;
const CHECK_MS = 500;

function answerCell({ id, expired, doubt, choice }) {
  if (!id || expired) return make('span', expired ? 'expired' : 'no answer', 'muted');
  return doubt ? make('span', `Last known: ${choice}`, 'stale') : make('b', choice);
}

const sections = [
  {
    name: 'answers',
    title: 'Current answers',
    empty: 'No answers yet. They appear when robots have beliefs about a subject of swarm.yaml, or a value is proposed.',
    headings: ['Subject', 'Answer', 'Sure', 'Status', 'Evidence', 'Level', 'Now'],
    row: (each) => row(each.subject, [
      each.id ? link('decision', each.id, each.subject) : each.subject,
      answerCell(each),
      make('td', !each.doubt && each.sure, 'nowrap'),
      [
        each.id && (each.doubt && !each.expired ? chip(each.doubt, 'unknown') : statusChip(each.status)),
        !each.at_one && [' ', chip('not all the same', 'bad')],
      ],
      make('td', each.evidence, 'nowrap'),
      each.level,
      (each.beliefs || !each.at_one) && link('subject', each.subject, 'beliefs'),
    ]),
  },
  {
    name: 'decisions',
    title: 'Newest decisions',
    footer: () => ['Older ones are in the ', make('a', 'history', '', { href: '#/history' }), '.'],
    headings: ['Subject', 'Answer', 'Sure', 'Status', 'Time', 'Level', 'From'],
    row: (each) => row(each.id, [
      link('decision', each.id, each.subject),
      make('b', each.choice),
      make('td', each.sure, 'nowrap'),
      [each.expired ? chip('withdrawn or expired', 'warn') : statusChip(each.status), each.reason && make('div', each.reason, 'muted evidence-reason')],
      make('td', clock(each.time_s), 'nowrap'),
      each.level,
      make('td', each.robots, 'nowrap'),
    ]),
  },
  {
    name: 'objects',
    title: 'Objects',
    headings: ['Object', 'Label', 'Sure', 'x, y in m', 'Seen by'],
    row: (each) => row(each.id, [
      link('object', each.id),
      make('b', each.label || '?'),
      make('td', each.sure, 'nowrap'),
      make('td', each.place.map((x) => x?.toFixed(1) ?? '-').join(', '), 'nowrap'),
      make('td', each.robots, 'nowrap'),
    ]),
  },
];

function card(section, { rows, matching, total }, showMore) {
  if (!total) return section.empty && make('p', section.empty, 'empty');
  const cut = rows.length < matching;
  return make('section', [
    make('h2', section.title),
    matching ? table(section.title, section.headings, rows.map(section.row)) : null,
    make('div', [
      make('span', [
        rows.length < total && `${rows.length} of ${total} shown. `,
        !cut && section.footer?.(),
      ], 'muted'),
      cut && button('Show more', showMore),
    ], 'toolbar'),
  ], `card work-cards evidence-${section.name}`, { 'data-key': section.name });
}

page('decisions', 'Decisions', (element) => {
  const search = make('input', '', 'evidence-search', {
    type: 'search', 'aria-label': 'Search', placeholder: 'Search subject, answer or robot', maxlength: 200,
  });
  const problem = make('div');
  const lists = make('div', '', 'stack');
  const hint = make('span', 'Open a subject or an object to see why.', 'muted');
  element.append(make('div', [make('div', [search, hint, problem], 'toolbar'), lists], 'stack'));

  // The lists are fetched again after something has changed, and while they show an age.
  let due = true;
  let count = ROWS;
  const refresh = () => { due = true; };
  const showMore = () => { count += 2 * ROWS; refresh(); };
  search.oninput = () => { count = ROWS; refresh(); };
  const unwatch = watch(['decisions', 'subjects', 'objects', 'robots', 'connection'], refresh);
  const stop = poll(() => {
    if (!due) return null;
    due = false;
    return get(`/api/decisions?${new URLSearchParams({ search: search.value, count })}`);
  }, CHECK_MS, (found) => {
    if (!found) return;
    if (found.answers.rows.some((each) => each.evidence)) refresh();
    update(problem);
    update(lists, sections.map((section) => card(section, found[section.name], showMore)));
  }, (error) => {
    update(problem, chip(`Not up to date: ${error.message}`, 'bad'));
    refresh();
  });
  return () => { unwatch(); stop(); };
});
