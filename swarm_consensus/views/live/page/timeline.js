// The time lines of a subject: the last minutes of its answer, and of each robot's belief.

import { make } from './elements.js';
import { byName, counted, duration } from './format.js';
import { link } from './router.js';

const SVG = 'http://www.w3.org/2000/svg';
const COLOURS = 6;
const PERIOD_MIN_S = 60;
// The shortest span is still this share of the width, in percent.
const WIDTH_MIN = 0.7;
// The top and the height of a span, in percent, so that its state does not depend on colour alone.
const SHAPES = { known: [0, 100], guess: [45, 55], withdrawn: [35, 30], outage: [43, 14] };
const WORDS = {
  known: (text) => text || 'numbers',
  guess: (text) => `best guess${text && `: ${text}`}`,
  withdrawn: () => 'withdrawn or expired',
  outage: (text) => text,
};

const hasValue = ([, state]) => state === 'known' || state === 'guess';

function drawn(name, attributes, ...children) {
  const made = document.createElementNS(SVG, name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  made.append(...children);
  return made;
}

function box([, state, text], left, width, labels, ...children) {
  const [top, height] = SHAPES[state];
  const colour = hasValue([0, state]) ? `span-${labels.indexOf(text) % COLOURS}` : `span-${state}`;
  return drawn('rect', { x: `${left}%`, y: `${top}%`, width: `${width}%`, height: `${height}%`, class: colour }, ...children);
}

// Returns a text such as '2 changes, 1 withdrawal'.
function summary(spans) {
  const values = spans.filter(hasValue).map(([, , text]) => text);
  const entries = (wanted) => spans.filter(([, state], at) => state === wanted && at > 0 && spans[at - 1][1] !== wanted).length;
  const counts = [
    [values.filter((text, at) => at > 0 && text !== values[at - 1]).length, 'change'],
    [entries('withdrawn'), 'withdrawal'],
    [entries('outage'), 'outage'],
  ];
  return counts.filter(([count]) => count).map(([count, noun]) => counted(count, noun)).join(', ') || 'no change';
}

function bar(name, spans, periodS, labels) {
  const boxes = spans.map((span, at) => {
    const [ageS, state, text] = span;
    const lengthS = ageS - (spans[at + 1]?.[0] ?? 0);
    const width = Math.max(WIDTH_MIN, (100 * lengthS) / periodS);
    const left = Math.min(100 - width, 100 * (1 - ageS / periodS));
    const title = drawn('title', {}, `${WORDS[state](text)}, from ${duration(ageS)} ago, for ${duration(lengthS)}`);
    return [width, box(span, left.toFixed(2), width.toFixed(2), labels, title)];
  });
  // A short span is drawn wider than it is, so it must lie on top.
  const ordered = boxes.sort(([one], [other]) => other - one).map(([, made]) => made);
  return drawn('svg', { role: 'img', 'aria-label': `${name}: ${summary(spans)}` }, ...ordered);
}

function legend(spans, labels) {
  const words = (span) => (span[1] === 'outage' ? 'nothing current' : WORDS[span[1]](span[2]));
  const kinds = [...new Map(spans.map((span) => [words(span), span]))].sort(([one], [other]) => byName(one, other));
  return kinds.slice(0, 2 * COLOURS).map(([text, span]) => (
    make('span', [drawn('svg', { 'aria-hidden': 'true' }, box(span, 0, 100, labels)), text])));
}

/** Return the lines of a subject, or null if nothing was recorded. The right edge is now. */
export function timelines(subject, { labels: known, answer, robots, left_out: leftOut }) {
  const all = [answer, ...robots.map(({ spans }) => spans)].flat();
  if (!all.length) return null;
  const labels = [...new Set([...known, ...all.filter(hasValue).map(([, , text]) => text)])];
  const periodS = Math.max(PERIOD_MIN_S, ...all.map(([ageS]) => ageS));
  const line = (key, name, spans) => make('li', [name, bar(key, spans, periodS, labels)], '', { 'data-key': key });
  return make('figure', [
    make('figcaption', answer.length ? `Answer in the last ${duration(answer[0][0])}: ${summary(answer)}` : 'No answer was seen'),
    make('ul', [
      answer.length > 0 && line('the answer', make('span', 'answer'), answer),
      [...robots].sort((a, b) => byName(a.robot, b.robot))
        .map(({ robot, spans }) => line(robot, link('robot', robot.split('@')[0], robot), spans)),
      make('li', [make('span'), make('span', [make('span', `${duration(periodS)} ago`), make('span', 'now')], 'timeline-axis')]),
    ]),
    make('div', [legend(all, labels), leftOut > 0 && link('subject', subject, counted(leftOut, 'more robot'))], 'timeline-legend'),
  ], 'timelines');
}
