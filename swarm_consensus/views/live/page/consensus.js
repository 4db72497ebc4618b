// The consensus page. It follows its own collections, only while it is shown.

import { ApiError, access, change, mayChange, v1, watchAccess, whyReadOnly } from './api.js';
import { chip, folding, make, options, row, table, update } from './elements.js';
import { clock, confidenceText, grouped, percent, rate } from './format.js';
import { createGraph } from './graph.js';
import { createPlots } from './plots.js';
import { link, page } from './router.js';
import { followChanges } from './socket.js';
import { NAME } from './work_forms.js';

const ROBOTS_SHOWN = 20;
const ROWS_SHOWN = 8;
const LISTS = ['robots', 'links', 'link_rows', 'detectors', 'decisions', 'subjects'];
const STATE_TONES = { alive: 'good', suspect: 'warn', dead: 'bad' };
const DETECTOR_TONES = { working: 'good', warning: 'warn', waiting: 'unknown' };

const card = (id, title, ...content) => make('section', [make('h2', title), content], 'card', { id });
const field = (text, control) => make('label', [text, control], 'field');
const note = (text) => make('p', text, 'muted');

function summary(view) {
  const heard = view.robots.filter((robot) => robot.heard).length;
  return [
    `Term ${view.term}`,
    view.leader ? `${view.leader} leads` : 'no leader',
    view.has_quorum ? `quorum of ${view.quorum_size}` : 'NO QUORUM',
    `${heard} of ${view.robots.length} robots heard`,
    view.parts.length > 1 && `${view.parts.length} parts: ${view.parts.map((part) => part.join(' ')).join(' | ')}`,
    view.out_of_reach.length > 0 && `out of reach: ${view.out_of_reach.join(' ')}`,
  ].filter(Boolean).join(', ');
}

function sight(robot) {
  if (robot.blind) return chip(robot.sees, 'bad');
  return robot.apart.length ? chip(`disagrees: ${robot.apart.join(', ')}`, 'warn') : robot.sees;
}

function memberRow(robot) {
  const known = robot.age_s >= 0;
  const silence = known ? `not heard for ${robot.age_s.toFixed(0)} s` : 'not heard';
  const state = [robot.state, !robot.heard && silence, robot.health && 'slow', robot.problem && 'no progress'];
  const tone = robot.heard || robot.state === 'dead' ? STATE_TONES[robot.state] : 'unknown';
  const reported = [robot.has_quorum ? 'yes' : chip('no', 'warn'), robot.term, robot.commit_index,
    robot.applied_index, robot.refused_frames];
  return row(robot.robot, [
    link('robot', robot.robot),
    chip(state.filter(Boolean).join(', '), robot.problem ? 'bad' : tone),
    sight(robot),
    robot.part,
    robot.role.replace('_', '-'),
    ...reported.map((value) => (known ? value : '-')),
  ], robot.heard ? '' : 'stale');
}

function detectorRow(detector) {
  const name = `${detector.robot}/${detector.node}`;
  return row(name, [
    name,
    detector.model,
    chip(detector.state, DETECTOR_TONES[detector.state] ?? 'bad'),
    detector.rate_hz ?? '-',
    detector.old_s === null ? detector.detections || '-' : `${detector.old_s.toFixed(0)} s ago: ${detector.detections}`,
    detector.problem,
  ]);
}

function linkRow(measured) {
  return row(`${measured.robot} ${measured.peer}`, [
    measured.robot,
    measured.peer,
    percent(measured.loss_out),
    percent(measured.loss_in),
    measured.round_trip_s === null ? '-' : `${(1e3 * measured.round_trip_s).toFixed(1)} ms`,
    measured.lag ?? '-',
    measured.problem && chip(measured.problem, 'bad'),
  ]);
}

function trafficRow({ robot, sends, classes, bytes_per_second: budget }) {
  const used = classes.filter((use) => use.bytes_per_second >= 0.5 || use.pressure);
  return row(robot, [
    robot,
    make('td', [rate(sends.bytes_per_second), sends.budget > 0 && ` of ${rate(sends.budget)}`], 'nowrap'),
    make('td', [`~${rate(sends.one_copy_bytes_per_second)}`, budget > 0 && ` of ${rate(budget)}`], 'nowrap'),
    used.map((use, index) => {
      const text = `${use.name} ${use.bytes_per_second < 0 ? '-' : rate(use.bytes_per_second)}`;
      return [index > 0 && ', ', use.pressure ? chip(`${text}, waits`, 'warn') : text];
    }),
  ]);
}

function logRow(line) {
  const reason = line.status !== 'DECIDED' && line.reason ? `: ${line.reason}` : '';
  return row(`${line.subject} ${line.time_ns}`, [
    clock(line.time_ns / 1e9),
    line.subject,
    make('b', line.choice),
    chip(line.status + reason, line.status === 'DECIDED' ? 'good' : 'warn'),
    line.level,
    line.index || '-',
    line.known_by.join(', '),
  ]);
}

// A measurement or an estimate has no `share`, and its text takes the place of the meter.
function bar(name, share, text, className = '') {
  return make('div', [
    make('span', name, '', { title: name }),
    share !== undefined && make('meter', '', '', { value: share ?? 0, 'aria-label': name }),
    make('span', text, share === undefined ? 'numbers' : ''),
  ], `belief ${className}`);
}

function beliefBar({ robot, choice, confidence, apart, fresh, probabilities }) {
  const [remark, className] = apart ? [', disagrees', 'warn'] : fresh ? ['', ''] : [', old', 'stale'];
  if (!probabilities.length) return [robot, undefined, choice + remark, className];
  return [robot, confidence, `${choice} ${confidenceText(confidence)}${remark}`, className];
}

const choiceText = (answer) => (answer.expired ? 'expired' : answer.choice);

function answerBar({ choice, confidence, numbers, proposed }) {
  if (numbers?.length) return bar('the swarm', undefined, `${choice} (95 % interval)`);
  return bar('the swarm', confidence, proposed ? 'proposed' : confidenceText(confidence));
}

function supportText({ proposed, oldest_age_s: age }) {
  if (proposed) return '';
  return age == null ? ', evidence of unknown age' : `, evidence ${grouped(Math.ceil(age))} s old`;
}

function subjectBlock({ subject, labels, answer, answers, beliefs, together, at_one: agreed, doubt }, fold) {
  const isOld = doubt && !answer.expired;
  const best = together.indexOf(Math.max(...together));
  const bars = [...beliefs].sort((a, b) => b.apart - a.apart).map(beliefBar);
  if (!agreed) bars.unshift(...answers.map((one) => [one.robot, one.numbers?.length ? undefined : one.confidence, one.expired ? 'expired' : `answers ${one.choice}`]));
  const [shown, more] = fold(bars);
  return make('div', [
    make('h3', [`${subject}: ${isOld ? 'last known ' : ''}${answer ? choiceText(answer) : 'no answer'} `,
      isOld && chip(doubt, 'unknown'), !agreed && chip('not all the same', 'bad')]),
    answer && note(`${answer.status}, ${answer.level}, revision ${answer.revision}${supportText(answer)}`),
    answer && !doubt && answerBar(answer),
    best >= 0 && bar('together', together[best], `${labels[best]} ${confidenceText(together[best])}`),
    shown.map((each) => bar(...each)),
    more,
  ], 'subject', { 'data-key': subject });
}

// Returns a card for a list, which is hidden while the list is empty.
function listCard(id, title, limit, render) {
  const body = make('div');
  const element = card(id, title, body);
  element.hidden = true;
  let last;
  const redraw = () => show(...last);
  const fold = folding(limit, redraw);
  function show(items, remark = '') {
    last = [items, remark];
    const [shown, more] = fold(items);
    element.hidden = !items.length;
    update(body, remark && note(remark), render(shown, redraw), more);
  }
  return { element, show };
}

const tableCard = (id, title, limit, headings, toRow) =>
  listCard(id, title, limit, (items) => table(title, headings, items.map(toRow)));

function subjectsCard() {
  let folds = new Map();
  return listCard('subjects', 'Subjects', ROWS_SHOWN, (items, redraw) => {
    // Only the shown subjects keep their state, since there may be millions over time.
    folds = new Map(items.map(({ subject }) => [subject, folds.get(subject) ?? folding(ROWS_SHOWN, redraw)]));
    return items.map((each) => subjectBlock(each, folds.get(each.subject)));
  });
}

function createForms() {
  const known = make('datalist', '', '', { id: 'known-subjects' });
  const subject = make('input', '', '', { id: 'subject', list: known.id, ...NAME });
  const choice = make('input', '', '', { id: 'choice', ...NAME });
  const robot = make('select');
  const target = make('select', '', '', { id: 'target' });
  const buttons = [make('button', 'Propose', 'primary', { id: 'propose' }),
    make('button', 'Transfer leadership', '', { id: 'transfer' })];
  const answer = make('output', '', '', { id: 'answer' });
  const hint = note('');

  function form(content, request, describe) {
    const element = make('form', content, 'stack');
    element.onsubmit = async (event) => {
      event.preventDefault();
      const say = (tone, text) => update(answer, make('p', text, `notice ${tone}`));
      say('busy', 'Waiting for the robots.');
      try {
        const response = await change(request());
        if (response.status === 'LOW_CONFIDENCE') say('bad', `${response.status}: ${response.reason}`);
        else say('good', describe(response));
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        say('bad', error.message);
      }
    };
    return element;
  }

  const element = card('changes', 'Change', hint, make('div', [
    form([field('Subject', subject), known, field('Choice', choice), field('Robot to ask', robot), buttons[0]],
      () => ({ path: v1('decisions/{subject}', { subject: subject.value.trim(), robot: robot.value }), body: { choice: choice.value.trim() } }),
      (done) => `DECIDED: ${done.subject} = ${done.choice}, revision ${done.revision}, ${done.level}`
        + (done.index ? ` at ${done.index}` : '')),
    form([field('New leader', target), buttons[1]], () => ({ path: v1('leader'), body: { target: target.value } }),
      (done) => `${done.leader} leads`),
    answer,
  ], 'stack'));
  const close = watchAccess(() => {
    hint.textContent = whyReadOnly();
    for (const form of element.querySelectorAll('form')) form.hidden = access.read_only;
    for (const each of buttons) each.disabled = !mayChange();
  });

  function show(view) {
    const heard = view.robots.filter((each) => each.heard);
    const names = (robots) => robots.map((each) => [each.robot, each.robot]);
    options(robot, [['', 'the leader'], ...names(heard)]);
    options(target, [['', 'the fittest voter'], ...names(heard.filter((each) => each.part === 'voter'))]);
    options(known, view.subjects.map((each) => [each.subject, '']));
  }
  return { element, show, close };
}

page('consensus', 'Consensus', (element) => {
  const state = make('p', 'Waiting for the first snapshot.', 'notice unknown', { id: 'consensus-state' });
  const members = tableCard('members', 'Robots', ROBOTS_SHOWN, ['Robot', 'State', 'Sees', 'Part', 'Role',
    'Quorum', 'Term', 'Commit', 'Applied', 'Refused frames'], memberRow);
  const log = tableCard('log', 'Who knows the decisions', ROWS_SHOWN,
    ['Time', 'Subject', 'Choice', 'Status', 'Level', 'Index', 'Known by'], logRow);
  const detectors = tableCard('detectors', 'Detectors', ROBOTS_SHOWN,
    ['Detector', 'Model', 'State', 'Images/s', 'Detects', 'Problem'], detectorRow);
  const links = tableCard('links', 'Links, worst first', ROWS_SHOWN,
    ['Robot', 'Peer', 'Loss out', 'Loss in', 'Round trip', 'Lag', 'Problem'], linkRow);
  const traffic = tableCard('traffic', 'Bytes sent', ROWS_SHOWN,
    ['Robot', 'Every copy', 'One copy', 'Payload'], trafficRow);
  const [subjects, graph, plots, forms] = [subjectsCard(), createGraph(), createPlots(), createForms()];
  const column = (...parts) => make('div', parts.map((part) => part.element), 'stack');
  const columns = make('div', [column(members, detectors, links, traffic, log, plots),
    column(graph, forms, subjects)], 'consensus-columns work-cards', { hidden: true });
  element.append(make('div', [state, columns], 'stack'));

  function setState(tone, text) {
    state.className = `notice ${tone}`;
    update(state, text);
  }

  function showTraffic(view) {
    traffic.show(view.robots.filter((robot) => robot.heard && robot.sends), 'With headers.');
  }

  function showSubjects(view) {
    const doubts = new Map(view.doubts);
    subjects.show(view.subjects.map((each) => ({ ...each, doubt: doubts.get(each.subject) })));
  }

  // How to draw each card, and the collections that it shows.
  const cards = [
    [graph.show, 'summary', 'robots', 'links'],
    [forms.show, 'robots', 'subjects'],
    [(view) => members.show(view.robots), 'robots'],
    [(view) => detectors.show(view.detectors), 'detectors'],
    [(view) => links.show(view.link_rows), 'link_rows'],
    [showTraffic, 'summary', 'robots'],
    [(view) => log.show([...view.decisions].reverse()), 'decisions'],
    [showSubjects, 'summary', 'subjects'],
  ];
  const collections = new Map(LISTS.map((name) => [name, new Map()]));
  const due = new Set();
  let [frame, view] = [0, null];

  // Layout takes longer than the script, so each frame draws only one card.
  function drawNext() {
    const [show] = due;
    due.delete(show);
    frame = due.size ? requestAnimationFrame(drawNext) : 0;
    show(view);
  }

  const unfollow = followChanges('/api/changes/consensus', collections, (changed) => {
    const lists = LISTS.map((name) => [name, [...collections.get(name).values()]]);
    view = { ...collections.get('summary').get(''), ...Object.fromEntries(lists) };
    for (const [show, ...names] of cards) if (names.some((name) => changed.has(name))) due.add(show);
    // The plots also need samples while nothing changes.
    due.add(plots.show);
    frame ||= requestAnimationFrame(drawNext);
    columns.hidden = !view.swarm;
    const whole = view.leader && view.parts.length === 1 && !view.out_of_reach.length;
    if (view.swarm) setState(!view.has_quorum ? 'bad' : whole ? 'good' : 'warn', summary(view));
    else setState('unknown', 'No robot is heard yet.');
  }, () => setState('unknown', 'No snapshot arrives: what this page shows is old.'));
  return () => {
    cancelAnimationFrame(frame);
    unfollow();
    forms.close();
    plots.close();
  };
});
