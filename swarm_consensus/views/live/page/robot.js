// The detail sheet of a robot: what it does and why, what it sees, and what is wrong with it.

import { get, poll, watchAccess } from './api.js';
import { chip, facts, make, row, table, update } from './elements.js';
import { clock, confidenceText, counted, duration, percent, rate } from './format.js';
import { prose } from './prose.js';
import { isFleet } from './features.js';
import { robotButtons } from './robot_actions.js';
import { createCamera } from './robot_camera.js';
import { detail, link } from './router.js';
import { collection, now, watch } from './store.js';
import { confirmButton } from './work_actions.js';

const PERIOD_MS = 1000;
const DETECTOR_TONES = { working: 'good', warning: 'warn', waiting: 'warn', 'not working': 'bad' };

const severityTone = (severity) => (severity === 'error' ? 'bad' : 'warn');
const muted = (text) => make('span', text, 'muted');
const note = (text) => make('p', text, 'muted');
const leftOut = (count, noun) => count > 0 && note(`Not shown: ${counted(count, noun)}.`);
const section = (title, content) => make('section', [make('h3', title), content], '', { 'data-key': title });

function battery(activity, details) {
  const range = details?.range_m == null ? '' : `range ${details.range_m.toFixed(0)} m`;
  if (activity.battery == null) return range || muted('not reported');
  const meter = make('meter', '', 'robot-battery',
    { value: activity.battery, low: 0.2, high: 0.5, optimum: 1, 'aria-label': 'Battery' });
  return [meter, percent(activity.battery), range && `, ${range}`];
}

function version({ status, details, in_process: inProcess }) {
  if (!details.version) return muted(inProcess ? 'simulated' : 'not reported');
  return status.heard ? details.version : make('span', `${details.version}, when last heard`, 'stale');
}

function summary(activity, robot) {
  if (!activity) return null;
  const silent = robot && !robot.status.heard && robot.status.age_s >= 0;
  return [
    make('p', chip(activity.text, activity.tone), 'robot-activity'),
    facts([
      ['Why', prose(activity.reason)],
      ['Last heard', silent && `${duration(robot.status.age_s)} ago`],
      ['Task', activity.task && link('task', activity.task)],
      ['Battery', battery(activity, robot?.details)],
      ['Capabilities', robot?.details.capabilities.join(', ')],
      ['Version', robot && version(robot)],
    ]),
  ];
}

function findings(robot) {
  return robot.findings.map((each) => make('p', [
    make('span', `${each.severity}: `, 'visually-hidden'), prose(each.text), each.fix && make('span', prose(each.fix), 'robot-fix'),
  ], `notice ${severityTone(each.severity)}`));
}

function detectors(robot) {
  return robot.detectors.length > 0 && section('Detectors', robot.detectors.map((each) => make('div', [
    make('p', [chip(each.state, DETECTOR_TONES[each.state]), ' ', each.model || each.node]),
    facts([
      ['Problem', prose(each.problem)],
      ['Detects', each.old_s == null ? each.detections
        : make('span', `${each.detections}, ${duration(each.old_s)} ago`, 'stale')],
      ['Rate', each.rate_hz != null && `${each.rate_hz.toFixed(1)} images/s`],
    ]),
  ], 'robot-detector')));
}

function beliefs(robot) {
  const { status } = robot;
  if (!robot.beliefs.length && !status.blind) return null;
  return section('Beliefs', [
    status.blind && make('p', `Its beliefs do not count: ${status.sees}`, 'notice warn'),
    robot.beliefs.length > 0 && table('Beliefs', ['Subject', robot.beliefs.some((each) => each.confidence === null) ? 'Label or value' : 'Label', 'Confidence', 'Age'],
      robot.beliefs.map((each) => row(each.subject, [
        each.subject,
        [each.choice, each.apart && [' ', chip('disagrees', 'warn')]],
        each.confidence === null ? '-' : confidenceText(each.confidence),
        `${duration(each.age_s)}${each.fresh ? '' : ', old'}`,
      ], each.fresh ? '' : 'stale'))),
    leftOut(robot.beliefs_left_out, 'more subject'),
  ]);
}

function links(robot) {
  if (!robot.links.length) {
    return section('Radio links', note(robot.status.heard ? 'It measures no link.' : 'Unknown while it is not heard.'));
  }
  return section('Radio links', [
    table('Radio links', ['To', 'Loss out', 'Loss in', 'Round trip'], robot.links.map((each) => row(each.peer, [
      [link('robot', each.peer), each.problem && make('div', chip(each.problem, 'bad'))],
      percent(each.loss_out),
      percent(each.loss_in),
      each.round_trip_s == null ? '-' : `${(1e3 * each.round_trip_s).toFixed(1)} ms`,
    ], each.problem === 'not heard' ? 'stale' : ''))),
    leftOut(robot.links_left_out, 'better link'),
  ]);
}

function warnings({ details, private_warnings: hidden, in_process: inProcess }) {
  if (inProcess) return null;
  const when = (each) => {
    const repeated = each.first_age_s - each.last_age_s >= 1;
    return `${repeated ? `since ${clock(now() - each.first_age_s)}, last` : `${clock(now() - each.last_age_s)},`}`
      + ` ${duration(each.last_age_s)} ago`;
  };
  return section('Recent warnings', [
    details.warnings.length
      ? make('ul', details.warnings.map((each) => make('li', [
        each.ended ? chip('no longer reported') : chip(each.severity, severityTone(each.severity)), ' ', muted(`${each.node}, ${when(each)}`),
        make('div', prose(each.text), each.ended ? 'muted' : ''),
      ])), 'robot-warnings')
      : !hidden && note('None has arrived since the dashboard started.'),
    hidden > 0 && note(`Shown only with the token: ${counted(hidden, 'line')} of its logs.`),
    leftOut(details.warnings_left_out, 'older warning'),
  ]);
}

function consensus({ status }) {
  const { sends } = status;
  const reported = status.age_s < 0 ? [] : [
    ['Role', status.role.replace('_', '-')],
    ['Leader', status.leader ? link('robot', status.leader) : 'none known'],
    ['Quorum', status.has_quorum ? 'yes' : 'no'],
    ['Term', `${status.term}`],
    ['Commit index', `${status.commit_index}`],
    ['Applied index', `${status.applied_index}`],
    ['Log', status.lost && 'lost'],
    ['Sends', sends && `${rate(sends.bytes_per_second)}`
      + `${sends.budget ? ` of ${rate(sends.budget)}` : ''}`],
    ['Refused frames', `${status.refused_frames}`],
  ];
  return make('details', [
    make('summary', 'Consensus details'),
    !status.heard && reported.length > 0 && make('p', `As it reported ${duration(status.age_s)} ago.`, 'stale'),
    facts([['Membership', [status.state, status.part].filter(Boolean).join(', ')], ...reported]),
  ]);
}

detail('robot', (element, name) => {
  const [top, bottom] = [make('div', '', 'stack'), make('div', '', 'stack robot-sections')];
  const camera = createCamera(name);
  element.append(make('h2', name), make('div', [top, camera.element, bottom], 'stack robot-sections'));
  let robot = null;
  let problem = '';

  function show() {
    const notice = problem && make('p', robot ? `These details are out of date: ${problem}` : problem, 'notice bad');
    const activity = collection('activities').get(name);
    const buttons = activity && make('div', [confirmButton(activity.task), isFleet() && robotButtons(name)], 'toolbar work-actions');
    update(top, notice, summary(activity, robot), buttons, robot && findings(robot));
    update(bottom, robot && [detectors, beliefs, links, warnings, consensus].map((part) => part(robot)));
    camera.element.hidden = !robot;
  }

  const stops = [
    camera.close,
    watch(['activities', 'orders', 'outlooks'], show),
    watchAccess(show),
    poll(() => get(`/api/robot?${new URLSearchParams({ robot: name })}`), PERIOD_MS, (result) => {
      [robot, problem] = [result, ''];
      show();
    }, (error) => {
      problem = error.message;
      show();
    }),
  ];
  return () => stops.forEach((stop) => stop());
});
