// Times and notes of the history page.

import { make } from './elements.js';
import { clock } from './format.js';
import { now } from './store.js';

/** Return the time of day, with the date unless it is today. */
export function moment(seconds) {
  const date = new Date(1e3 * seconds);
  if (date.toDateString() === new Date(1e3 * now()).toDateString()) return clock(seconds);
  return `${date.toLocaleDateString()} ${clock(seconds)}`;
}

/** Return a list of the server's notes; those with the same text share a line. */
export function noteList(notes) {
  const subjects = new Map();
  for (const { about, text, time_s: time } of notes) {
    const line = time == null ? text : `${text} ${moment(time)}`;
    subjects.set(line, [...subjects.get(line) ?? [], about]);
  }
  const lines = [...subjects].map(([line, about]) =>
    make('li', [make('strong', about.join(', ')), `: ${line}`], 'notice unknown'));
  return lines.length > 0 && make('ul', lines, 'history-notes');
}
