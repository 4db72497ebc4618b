// The sheets that explain a decision or an object, and the one with a subject's current beliefs.

import { get, poll, watchAccess } from './api.js';
import { chip, facts, make, row, table, update } from './elements.js';
import { createImages, whyNoImages } from './evidence_images.js';
import { clock, duration } from './format.js';
import { detail, link } from './router.js';
import { timelines } from './timeline.js';

const EXPLAIN_MS = 3000;
const BELIEFS_MS = 1000;

const STATUS_TONES = { DECIDED: 'good', LOW_CONFIDENCE: 'warn', NOT_ROBUST: 'warn', UNKNOWN: 'unknown' };
const STANCE_TONES = { agrees: 'good', dissents: 'warn', unsure: 'unknown', elsewhere: 'unknown' };
const QUALITIES = {
  exact: ['Exact evidence. ', ''],
  approximate: ['Approximate evidence. ', 'warn'],
  unavailable: ['No evidence available. ', 'unknown'],
  none: ['No beliefs were recorded. ', ''],
};

export const statusChip = (status) => chip(status.toLowerCase().replace('_', ' '), STATUS_TONES[status] ?? 'bad');

/** Return one robot's line: its name, a remark, its label with a bar, details and its image. */
function testimony({ robot, label, probability, sure, detail: more }, remark, className, image) {
  return make('li', [
    make('span', [link('robot', robot), ' ', remark]),
    make('span', [make('b', label || '?'), ` ${sure}`], 'evidence-said'),
    probability != null && make('meter', '', '', { value: probability, 'aria-hidden': 'true' }),
    more && make('span', more, 'muted evidence-more'),
    image,
  ], className, { 'data-key': robot });
}

const list = (items) => make('ul', items, 'evidence-robots');
const section = (title, content) => make('section', [make('h3', title), content], '', { 'data-key': title });

function explanation(found, ruleTitle, imageOf) {
  const hasImages = found.origin && !whyNoImages();
  const [quality, tone] = QUALITIES[found.quality];
  const checks = found.checks.map(({ name, demanded, reached, met }) => row(name, [
    name, demanded, [reached || '-', ' ', met != null && chip(met ? 'met' : 'not met', met ? 'good' : 'warn')],
  ]));
  return [
    make('header', [
      make('h2', found.title),
      found.status && statusChip(found.status),
      found.time_s != null && make('span', ` at ${clock(found.time_s)}`, 'muted'),
    ]),
    make('p', found.sentence, 'evidence-sentence'),
    found.decision && make('p', link('decision', found.decision, 'Why this label was decided')),
    make('p', [make('b', quality), found.note, found.quality === 'unavailable' && ' Trying again…'], `notice evidence-quality ${tone}`, { 'data-key': 'quality' }),
    found.unanswered && make('p', link('subject', found.unanswered, 'What the robots believe now')),
    found.testimonies.length > 0 && section('Who said what', [
      found.origin && !hasImages && make('p', whyNoImages(), 'muted'),
      list(found.testimonies.map((each, at) => testimony(each, chip(each.stance, STANCE_TONES[each.stance]),
        `evidence-${each.stance}`, hasImages && imageOf(found.origin, each, at)))),
      found.missing.map((text) => make('p', text, 'notice warn evidence-missing')),
    ]),
    found.facts.length > 0 && section(ruleTitle, [
      checks.length > 0 && table('Policy', ['Condition', 'Demanded', 'Reached'], checks),
      facts(found.facts),
    ]),
  ];
}

function beliefs(subject) {
  const current = subject.beliefs.map((each) => testimony(each, [
    each.apart && chip('disagrees', 'warn'),
    each.old_s != null && chip(`${duration(each.old_s)} old`, 'unknown'),
  ], each.apart ? 'evidence-dissents' : ''));
  const history = timelines(subject.subject, subject.timelines);
  const answers = subject.differing.map(([robot, choice, status]) => row(robot, [robot, choice, statusChip(status)]));
  return [
    make('h2', subject.subject),
    make('p', 'These are the beliefs of now. The answer may rest on earlier ones.', 'notice'),
    section('Beliefs', current.length ? list(current) : make('p', 'No beliefs were heard.', 'empty')),
    history && section('The last minutes', history),
    answers.length > 0 && section('The answers differ', table('Answers', ['Robot', 'Answer', 'Status'], answers)),
  ];
}

/** Register a sheet that shows the result of a route, and asks again until it is `settled`. */
function sheet(kind, path, periodMs, draw) {
  detail(kind, (element, id) => {
    const problem = make('div');
    const body = make('div', make('p', 'Asking the robots…', 'muted'), 'stack evidence-sheet');
    element.append(problem, body);
    const imageOf = createImages();
    let shown = null;
    const redraw = () => shown && update(body, draw(shown, imageOf));
    const unwatch = watchAccess(redraw);
    const stop = poll(() => get(`${path}?${new URLSearchParams({ id })}`), periodMs, (found) => {
      // A short outage must not take away evidence that is already shown.
      if (found.quality === 'unavailable' && shown?.testimonies.length) {
        update(problem, make('p', `Not up to date, trying again. ${found.note}`, 'notice warn'));
        return;
      }
      shown = found;
      update(problem);
      redraw();
      if (found.settled) stop();
    }, (error) => {
      update(problem, make('p', `${shown ? 'Not up to date: ' : ''}${error.message}`, 'notice bad'));
      if (!shown) update(body);
    });
    return () => {
      unwatch();
      stop();
    };
  });
}

sheet('decision', '/api/evidence/decision', EXPLAIN_MS, (found, imageOf) => explanation(found, 'Which policy applied', imageOf));
sheet('object', '/api/evidence/object', EXPLAIN_MS, (found) => explanation(found, 'Which rule applied'));
sheet('subject', '/api/beliefs', BELIEFS_MS, beliefs);
