// The state of the connection, and the column of the first screen: headline, findings, robots, decisions.

import { ApiError, access, change, mayChange, v1, watchAccess } from './api.js';
import { button, byId, chip, folding, make, update } from './elements.js';
import { hasWork } from './features.js';
import { findingButtons } from './finding_actions.js';
import { byName, clock, confidenceText, counted, duration, percent } from './format.js';
import { prose, withStopNames } from './prose.js';
import { link } from './router.js';
import { collection, connected, failed, updatedAt, watch } from './store.js';
import { setNeeds } from './summary.js';
import { STEP_NAMES, confirmButton, signalButtons } from './work_actions.js';

const FINDINGS_SHOWN = 3;
const ROBOTS_SHOWN = 10;
const DECISIONS_SHOWN = 5;
const NAMES_SHOWN = 3;
const ACTIVITY_TONES = { working: 'busy', held: 'warn', unavailable: 'warn', unknown: 'unknown' };

const activityOf = (robot) => collection('activities').get(robot);
const isOff = ({ robot, heard }) => !heard && Boolean(collection('orders').get(robot)?.may_be_off);
const foldFindings = folding(FINDINGS_SHOWN, draw);
const foldWaiting = folding(ROBOTS_SHOWN, draw);
const foldRobots = folding(ROBOTS_SHOWN, draw);

// Returns the findings, errors first, and then what else the dashboard warns of.
function problems(swarm) {
  const notes = [...(swarm.network ?? []), ...(swarm.notices ?? [])];
  return [
    ...[...collection('findings')].map(([key, finding]) => ({ key, ...finding }))
      .sort((a, b) => byName(a.severity, b.severity) || byName(a.key, b.key)),
    ...notes.map((text) => ({ key: text, text, severity: 'warning', robots: [] })),
  ];
}

// Returns the tone and the sentence.
function headline(swarm, robots, found) {
  if (!connected) return ['unknown', 'The state of the swarm is unknown.'];
  const heard = robots.filter((robot) => robot.heard);
  if (!heard.length) return ['unknown', `No robot is heard${swarm.swarm ? '' : ' yet'}.`];
  const all = robots.every((robot) => robot.heard || isOff(robot));
  const online = `${heard.length} of ${counted(robots.length, 'robot')} online`;
  const counts = ['working', 'waiting'].map((kind) => {
    const count = heard.filter(({ robot }) => activityOf(robot)?.kind === kind).length;
    return count && `${count} ${kind}`;
  });
  const start = [online, ...counts].filter(Boolean).join(', ');
  const stop = swarm.stops.length ? 'a stop is in force' : '';
  if (!swarm.has_quorum) {
    return ['bad', `${start}: too few are in contact to decide anything${stop && `, and ${stop}`}.`];
  }
  const attention = found.length
    ? `${counted(found.length, 'problem')} ${found.length === 1 ? 'needs' : 'need'} attention` : '';
  const rest = [stop, attention].filter(Boolean).join(', and ');
  if (found.some(({ severity }) => severity === 'error')) return ['bad', `${start}; ${rest}.`];
  if (rest) return ['warn', `${start}; ${rest}.`];
  const fine = all && heard.every((robot) => !trouble(robot) && ACTIVITY_TONES[activityOf(robot.robot)?.kind] !== 'warn');
  return fine ? ['good', `${start}; no problem is reported.`] : ['warn', `${start}; see the marked robots.`];
}

// Returns the tone and the words for a robot that is not well, or null.
function trouble(robot) {
  if (isOff(robot)) return ['', 'out of service'];
  if (!robot.heard && robot.state === 'left') return ['unknown', 'shut down'];
  if (!robot.heard) {
    return ['unknown', robot.silent_s == null ? 'not heard' : `not heard for ${duration(robot.silent_s)}`];
  }
  if (robot.problem) return ['bad', 'makes no progress'];
  if (robot.state === 'suspect') return ['warn', 'others lose contact'];
  if (robot.apart.length) return ['warn', `disagrees on ${robot.apart[0]}${robot.apart.length > 1 ? ' and more' : ''}`];
  return null;
}

function showConnection(swarm, robots) {
  const deaf = !robots.some((robot) => robot.heard);
  let [tone, word, outage] = ['good', swarm.in_process || swarm.simulated_time ? 'Simulation' : 'Live', ''];
  if (!connected && !failed) {
    [tone, word] = ['unknown', 'Connecting'];
  } else if (!connected && access.private && !access.token) {
    [tone, word, outage] = ['bad', 'Locked', 'This dashboard is private. Enter the token, or open the link that “swarm dashboard” has printed.'];
  } else if (!connected) {
    const age = updatedAt === null ? '' : ` What you see is from ${clock(updatedAt)}.`;
    const hint = access.answers && updatedAt === null ? ' A proxy must forward WebSockets.' : '';
    [tone, word, outage] = ['bad', 'Offline', `No connection to the dashboard.${age}${hint} Reconnecting…`];
  } else if (deaf) {
    [tone, word] = ['bad', 'No robots'];
    outage = swarm.swarm ? 'The dashboard runs, but hears no robot. What you see is old; robots may still be moving.'
      : 'The dashboard hears no robot yet. Start the swarm, or find the cause with “swarm doctor”.';
  }
  update(byId('swarm-name'), swarm.swarm || 'swarm');
  update(byId('connection'), word);
  byId('connection').className = `chip ${tone}`;
  update(byId('outage'), outage);
  byId('outage').hidden = !outage;
  byId('workspace').classList.toggle('old', Boolean(outage && swarm.swarm));
}

function section(id, title, items, ...after) {
  byId(id).hidden = !items.length;
  update(byId(id), make('h3', title), make('ul', items), after);
}

// The result of acknowledging, by code, event and robot. A newer event has none yet.
const acknowledgements = new Map();

async function acknowledge(code, event, robot) {
  let note;
  try {
    await change({ path: v1('findings/{code}/acknowledge', { code, robot }), body: { event } });
    note = 'Acknowledged.';
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    note = `Not confirmed: ${error.message}`;
  }
  acknowledgements.set(`${code} ${event} ${robot}`, note);
  draw();
}

function findingItem({ key, code, text, fix, severity, robots, event, about }) {
  // A finding about one robot is acknowledged at that robot.
  const owner = robots[0] ?? '';
  const note = acknowledgements.get(`${code} ${event} ${owner}`);
  const names = robots.slice(0, NAMES_SHOWN).map((robot, index) => [index > 0 && ', ', link('robot', robot)]);
  const more = robots.length > NAMES_SHOWN && ` and ${robots.length - NAMES_SHOWN} more`;
  return make('li', [
    make('span', `${severity}: `, 'visually-hidden'),
    robots.length > 0 && [names, more, ': '],
    prose(text),
    fix && make('p', prose(`Fix: ${fix}`), 'fix'),
    make('div', [
      findingButtons({ code, about, robots }),
      event > 0 && mayChange() && button('Acknowledge', () => acknowledge(code, event, owner), '', { 'aria-label': `Acknowledge ${code}` }),
    ], 'toolbar'),
    note && make('p', note, 'fix', { role: 'status' }),
  ], `notice ${severity === 'error' ? 'bad' : 'warn'}`, { 'data-key': key });
}

// Returns the transports that wait for a confirmation, and the missions that wait for a signal.
function waitingItems() {
  const item = (kind, name, words, buttons) => (
    make('li', [make('span', [link(kind, name), words]), buttons], 'toolbar', { 'data-key': `${kind} ${name}` }));
  return [
    ...[...collection('outlooks')].filter(([, { confirm }]) => confirm)
      .map(([task, { confirm }]) => item('task', task, ` waits at its ${STEP_NAMES[confirm]}`, confirmButton(task))),
    ...[...collection('signals')].filter(([, { awaited }]) => awaited.length)
      .map(([mission, { awaited }]) => item('mission', mission, ` waits for ${awaited.join(' or ')}`, signalButtons(mission))),
  ];
}

function robotItem(robot) {
  const activity = activityOf(robot.robot);
  // A swarm that only decides does not miss a worker.
  const doing = hasWork() || activity?.text !== 'no worker' ? activity?.text : '';
  const [tone, text] = trouble(robot) ?? [ACTIVITY_TONES[activity?.kind], doing || 'online'];
  const battery = robot.heard ? activity?.battery : null;
  return make('li', [
    link('robot', robot.robot),
    make('span', tone ? chip(text, tone) : text, 'summary', { title: robot.heard && doing && activity.reason ? withStopNames(activity.reason) : null }),
    battery != null && make('span', `battery ${percent(battery)}`, 'aside'),
  ], '', { 'data-key': robot.robot, 'data-state': robot.heard ? robot.state : 'unheard' });
}

// In a list that is cut, the robots that need attention come first.
function ranked(robots) {
  if (robots.length <= ROBOTS_SHOWN) return robots;
  const rank = (robot) => (trouble(robot) ? 0
    : { unavailable: 1, held: 2, waiting: 3, working: 4 }[activityOf(robot.robot)?.kind] ?? 5);
  return [...robots].sort((a, b) => rank(a) - rank(b));
}

function decisionItem([id, { subject, choice, confidence, numbers, status, voters, time_s: time }]) {
  const why = link('decision', id, 'why?');
  why.ariaLabel = `why? ${subject}`;
  return make('li', [
    make('span', clock(time), 'aside'),
    make('span', [
      status !== 'DECIDED' && [chip(status.toLowerCase().replaceAll('_', ' '), 'warn'), ' '],
      subject.replace(/^object\/(?=object_)/, ''),
      choice && [': ', make('b', choice)],
    ], 'summary'),
    // The confidence of a proposed value is not measured, and numbers have their intervals instead.
    choice && voters.length > 0 && !numbers && make('span', confidenceText(confidence), 'aside'),
    why,
  ], '', { 'data-key': subject });
}

// Returns one decision per subject, so that a busy subject does not hide the others.
function newestDecisions() {
  const newest = new Map();
  for (const entry of [...collection('decisions')].sort(([, a], [, b]) => b.time_s - a.time_s)) {
    if (!newest.has(entry[1].subject)) newest.set(entry[1].subject, entry);
  }
  return [...newest.values()].slice(0, DECISIONS_SHOWN);
}

function draw() {
  const swarm = collection('swarm').get('') ?? {};
  const robots = [...collection('robots').values()].sort((a, b) => byName(a.robot, b.robot));
  const found = problems(swarm);
  const [tone, sentence] = headline(swarm, robots, found);
  showConnection(swarm, robots);
  update(byId('headline'), sentence);
  byId('headline').className = `notice ${tone}`;
  document.title = `${sentence} – ${swarm.swarm || 'swarm'}`;
  const waiting = waitingItems();
  setNeeds('problems', found.length, tone === 'bad' ? 'bad' : 'warn');
  // An overdue confirmation is also a finding.
  const isReported = ({ dataset }) => found.some(({ code, about }) => code === 'confirmation-overdue' && dataset.key === `task ${about}`);
  setNeeds('requests', waiting.filter((item) => !isReported(item)).length, 'busy');

  const [findings, moreFindings] = foldFindings(found);
  section('findings', 'Needs attention', findings.map(findingItem), moreFindings);
  section('waiting', 'Waiting for your answer', ...foldWaiting(waiting));
  const [shown, moreRobots] = foldRobots(ranked(robots));
  section('robots', connected ? 'Robots' : 'Robots, as last known', shown.map(robotItem), moreRobots);
  const decisions = newestDecisions();
  const older = collection('decisions').size + swarm.decisions_left_out - decisions.length;
  section('newest', 'Newest decisions', decisions.map(decisionItem),
    older > 0 && make('a', `${older} more`, '', { href: '#/decisions' }));
}

export function startOverview() {
  watch(['connection', 'swarm', 'findings', 'robots', 'activities', 'decisions', 'outlooks', 'signals', 'orders', 'right_of_way'], draw);
  watchAccess(draw);
}
