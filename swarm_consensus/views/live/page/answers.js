// The first screen of a swarm that only decides: each subject, its answer and age, and what each robot sees.

import { get, poll } from './api.js';
import { button, chip, folding, make, update } from './elements.js';
import { statusChip } from './evidence_sheet.js';
import { SIMULATED_BELOW_S, byName, clock, counted, duration } from './format.js';
import { prose } from './prose.js';
import { link, page } from './router.js';
import { collection, connected, watch } from './store.js';
import { timelines } from './timeline.js';
import { time } from './work_list.js';

const PERIOD_MS = 1000;
const SUBJECTS_STEP = 12;
const GROUPS_SHOWN = 5;
const NAMES_SHOWN = 4;
const DETECTORS_SHOWN = 10;
const EMPTY = 'No subject has a belief or an answer yet. Subjects of swarm.yaml appear here when a robot sees something.';

const sorted = (items) => [...items].sort((a, b) => byName(a.robot, b.robot));

function answer(subject, doubt) {
  if (!subject.id) return make('p', 'No answer yet', 'answer muted');
  if (subject.expired) return make('p', chip('Expired: no answer now', 'warn'), 'answer');
  if (doubt) return make('p', [make('span', 'Last known: ', 'answer-prefix'), subject.choice], 'answer stale');
  return make('p', [make('b', subject.choice), ' ', statusChip(subject.status)], 'answer');
}

function age({ id, expired, sure, evidence, known_s: known }, doubt) {
  if (!id || expired) return null;
  const since = known && `known since ${known < SIMULATED_BELOW_S ? clock(known) : time(known)}`;
  const parts = evidence ? [!doubt && sure, `evidence ${evidence}`] : ['proposed', since];
  return make('p', parts.filter(Boolean).join(' · '), 'answer-age muted');
}

// Returns [what is seen, tone, robots] for each label, with the robots that disagree first.
function groups({ sightings, unseen }, robots, isLive) {
  const byLabel = new Map();
  const isOld = (each) => !isLive || each.old_s != null;
  for (const each of sorted(sightings).filter((sighting) => !isOld(sighting))) {
    byLabel.set(each.label, [...byLabel.get(each.label) ?? [], each]);
  }
  const fresh = [...byLabel].map(([label, items]) => [label, items[0].apart ? 'warn' : '', items.map(({ robot, sure }) => [robot, sure])])
    .sort((a, b) => byName(b[1], a[1]) || b[2].length - a[2].length);
  const old = sorted(sightings).filter(isOld)
    .map(({ robot, label, old_s: seconds }) => [robot, isLive ? `${label}, ${duration(seconds)} ago` : label]);
  // `unseen` is a text only for a zone, on which a robot need not report.
  const silent = sightings.length && unseen == null ? robots.filter((robot) => !sightings.some((each) => each.robot === robot)) : [];
  return [fresh, [['earlier', 'unknown', old], ['no report', 'unknown', silent.map((robot) => [robot, ''])]].filter((group) => group[2].length)];
}

function seen(subject, robots, isLive) {
  const [fresh, others] = groups(subject, robots, isLive);
  const all = (text) => link('subject', subject.subject, text);
  const line = ([label, tone, names]) => make('li', [
    chip(label, tone),
    make('span', [
      names.slice(0, NAMES_SHOWN).map(([robot, note]) => [make('span', [link('robot', robot), note && make('span', ` ${note}`, 'muted')], '', { 'data-key': robot }), ' ']),
      names.length > NAMES_SHOWN && all(`${names.length - NAMES_SHOWN} more`),
    ], 'answer-robots'),
  ], '', { 'data-key': `${tone} ${label}` });
  const more = fresh.slice(GROUPS_SHOWN).flatMap(([, , names]) => names).length;
  return subject.sightings.length > 0 && make('ul', [
    fresh.slice(0, GROUPS_SHOWN).map(line), more > 0 && make('li', all(counted(more, 'more robot'))), others.map(line),
  ], 'answer-seen', { 'aria-label': 'What the robots see' });
}

function subjectCard(subject, robots, isLive) {
  const doubt = isLive ? subject.doubt : 'not up to date';
  const why = subject.id && link('decision', subject.id, 'why?');
  if (why) why.ariaLabel = `why? ${subject.subject}`;
  return make('section', [
    make('header', [make('h3', subject.subject), why]),
    answer(subject, doubt),
    age(isLive || !subject.evidence ? subject : { ...subject, evidence: 'of unknown age' }, doubt),
    make('div', [
      doubt && subject.id && !subject.expired && [chip(doubt, 'unknown'), subject.status !== 'DECIDED' && statusChip(subject.status)],
      !subject.at_one && chip('robots have different answers', 'bad'),
    ], 'toolbar'),
    subject.expired && make('p', prose(subject.reason), 'answer-age muted'),
    isLive && subject.unseen && make('p', subject.unseen, 'answer-age muted'),
    seen(subject, robots, isLive),
    // The right edge of a time line is now, which a page without data cannot show.
    isLive && timelines(subject.subject, subject.timelines),
  ], 'card answer-card', { 'data-key': subject.subject });
}

function detectorItem({ robot, node, state, problem, detections, old_s: old, age_s: ageS }, isLive) {
  const current = [detections, ageS != null && make('span', `, ${duration(ageS)} ago`, 'muted')];
  const result = old == null && isLive ? current : make('span', `${detections}, ${isLive ? `${duration(old)} ago` : 'earlier'}`, 'stale');
  return make('li', [
    link('robot', robot),
    make('span', [detections && result, problem && [' ', chip(state, state === 'not working' ? 'bad' : 'warn'), ' ', prose(problem)]]),
  ], '', { 'data-key': `${robot} ${node}` });
}

page('answers', 'Answers', (element) => {
  let count = SUBJECTS_STEP;
  let found = null;
  let problem = '';
  const fold = folding(DETECTORS_SHOWN, draw);

  function draw() {
    const notice = connected && problem && make('p', `Not up to date: ${problem}`, 'notice bad');
    if (!found) {
      update(element, notice);
      return;
    }
    const isLive = connected && !problem;
    const robots = sorted(collection('robots').values()).filter(({ state }) => state !== 'left').map(({ robot }) => robot);
    const [detectors, moreDetectors] = fold(sorted(found.detectors));
    const leftOut = found.total - found.subjects.length;
    update(element, make('div', [
      notice,
      found.total ? make('div', found.subjects.map((each) => subjectCard(each, robots, isLive)), 'answer-cards') : make('p', EMPTY, 'empty'),
      leftOut > 0 && button(`Show more (${counted(leftOut, 'subject')} left)`, () => { count += 2 * SUBJECTS_STEP; }),
      detectors.length > 0 && make('section', [
        make('h3', 'What the detectors have last reported'), make('ul', detectors.map((each) => detectorItem(each, isLive)), 'answer-seen'), moreDetectors,
      ], 'card answer-detectors'),
    ], 'stack'));
  }

  const follow = () => poll(() => get(`/api/answers?count=${count}`), PERIOD_MS, (result) => {
    found = result;
    problem = '';
    draw();
  }, (error) => {
    problem = error.message;
    draw();
  });
  let stop = null;
  const unwatch = watch('connection', () => {
    stop?.();
    stop = connected ? follow() : null;
    // What was fetched before an outage stays old until the next response.
    if (!connected && found) problem = 'the connection was lost';
    draw();
  });
  return () => {
    unwatch();
    stop?.();
  };
});
