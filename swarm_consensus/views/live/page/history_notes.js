// Times, tones and notes of the history page.

import { make } from './elements.js';
import { clock } from './format.js';
import { now } from './store.js';

const TONES = {
  good: ['DECIDED', 'DONE', 'COMPLETED', 'JOINED', 'RETURNED', 'REFUTED', 'RELEASED', 'CLEARED'],
  busy: ['AWARDED', 'STARTED', 'RUNNING'],
  warn: ['LOW_CONFIDENCE', 'NOT_ROBUST', 'UNDECIDED', 'STOPPING', 'SUSPECTED', 'REBOOTED', 'LEFT', 'EXPIRED', 'RAISED'],
  bad: ['NO_QUORUM', 'REFUSED', 'FAILED', 'NONDETERMINISTIC', 'DIED', 'STOPPED'],
  unknown: ['UNKNOWN'],
};
export const toneOf = (status) => Object.keys(TONES).find((tone) => TONES[tone].includes(status));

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
