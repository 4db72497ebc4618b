// The timeline of a mission: a row for each step, with a bar for each attempt on a common time axis.

import { chip, make } from './elements.js';
import { duration } from './format.js';
import { link } from './router.js';

const TONES = {
  running: 'busy', completed: 'good', fired: 'good', released: 'good',
  failed: 'bad', 'timed out': 'bad', lost: 'unknown', cancelling: 'warn',
};
const EVENT_TONES = { Completed: 'good', Failed: 'bad', 'Cancel requested': 'warn' };

/** Return the timeline of a page of steps. `last_s` is the time of the newest event. */
export function timeline({ items: steps, last_s: last }, ended) {
  if (!steps.length) return make('p', 'The history is empty.', 'empty');
  const from = steps[0].start_s;
  const newest = Math.max(...steps.map((step) => step.end_s ?? last));
  // The current committed time is unknown, so an unfinished bar runs past the newest event.
  const span = Math.max(newest - from, 0.1) * (steps.every((step) => step.end_s != null) ? 1 : 1.15);
  // The history of an ended mission does not say what became of its unfinished steps.
  const state = ({ status, end_s: end }) => (ended && end == null ? ['no recorded end', 'unknown'] : [status, TONES[status] ?? '']);

  function bar(part, className) {
    const made = make('span', '', `work-bar ${className} ${part.end_s == null ? 'work-open' : ''}`);
    const left = (100 * (part.start_s - from)) / span;
    made.style.left = `${left}%`;
    made.style.width = `${part.end_s == null ? 100 - left : (100 * (part.end_s - part.start_s)) / span}%`;
    return made;
  }

  const length = (part) => part.end_s != null && make('span', `after ${duration(part.end_s - part.start_s)}`, 'muted nowrap');
  const code = (text) => text && text !== 'null' && make('code', text);

  function attemptItem(attempt) {
    return make('li', [
      `Attempt ${attempt.number} `,
      attempt.robot ? ['on ', link('robot', attempt.robot)] : 'never started',
      `: ${state(attempt)[0]} `, length(attempt), make('div', code(attempt.text), 'muted'),
    ]);
  }

  function stepItem(step) {
    const single = step.kind === 'event';
    const tone = single ? EVENT_TONES[step.name] ?? '' : state(step)[1];
    return make('li', [
      make('span', `+${duration(step.start_s)}`, 'muted nowrap work-at'),
      make('div', [
        make('strong', step.kind === 'child' ? `Child mission ${step.name}` : step.name),
        !single && [chip(...state(step)), step.attempts.length > 1 && chip(`${step.attempts.length} attempts`, 'warn'), length(step)],
      ], 'work-step-head'),
      make('div', [
        bar(step, single ? `work-point ${tone}` : step.attempts.length ? 'work-wait' : tone),
        step.attempts.map((attempt) => bar(attempt, state(attempt)[1])),
      ], 'work-track', { 'aria-hidden': 'true' }),
      make('div', single ? step.text : code(step.text) && ['Input: ', code(step.text)], 'muted'),
      step.attempts.length > 0 && make('ol', step.attempts.map(attemptItem), 'work-attempts'),
    ], 'work-step');
  }

  return [
    make('ol', steps.map(stepItem), 'work-timeline', { 'aria-label': 'Steps' }),
    make('p', "Times count from the start of the run, in the swarm's committed time. "
      + 'It is exact to about a second, and pauses without a leader.', 'muted'),
  ];
}
