// Shows the pictures that come over the WebSocket, and sends what people ask for.
// Everything in a picture was said by somebody else: it only ever becomes text, never markup.

import { make } from './elements.js';
import { draw } from './graph.js';
import { options } from './lists.js';
import { drawMap } from './map.js';
import * as plots from './plots.js';
import { watchQuestions } from './questions.js';

const RETRY_MS = 1000;
// What stands below the decisions has to be seen without scrolling.
const DECISIONS_SHOWN = 8;
const LINKS_SHOWN = 8;
const $ = (id) => document.getElementById(id);

function rows(body, lines) {
  body.replaceChildren(
    ...lines.map(({ cells, kind = '', data = {} }) => {
      const row = make('tr', '', kind);
      Object.assign(row.dataset, data);
      for (const cell of cells) {
        const [text, look] = Array.isArray(cell) ? cell : [cell, ''];
        const made = make('td', text, look);
        made.title = text;
        row.append(made);
      }
      return row;
    }),
  );
}

const percent = (share) => (share === null ? '' : `${(100 * share).toFixed(0)} %`);
const rate = (value) =>
  value >= 1e6 ? `${(value / 1e6).toFixed(1)} MB/s`
    : value >= 1e3 ? `${(value / 1e3).toFixed(1)} kB/s` : `${value.toFixed(0)} B/s`;

function headline(picture) {
  if (!picture.swarm) return 'no robot is heard on a swarm_status topic yet';
  const heard = picture.robots.filter((row) => row.heard).length;
  return [
    `swarm ${picture.swarm}`,
    `term ${picture.term}`,
    picture.leader ? `${picture.leader} leads` : 'nobody leads',
    picture.has_quorum ? `quorum of ${picture.quorum_size}` : 'NO QUORUM',
    `${heard} of ${picture.robots.length} robots heard`,
  ].join(', ');
}

function network(picture) {
  const words = [];
  if (picture.parts.length > 1) {
    const groups = picture.parts.map((part) => part.join(' ')).join(' | ');
    words.push(`${picture.parts.length} parts: ${groups}`);
  }
  if (picture.out_of_reach.length) words.push(`out of reach: ${picture.out_of_reach.join(' ')}`);
  return words.join('; ');
}

function meter(name, share, number, kind = '') {
  const row = make('div', '', `bar ${kind}`);
  const label = make('span', name);
  label.title = name;
  const made = make('meter');
  made.max = 1;
  made.value = share;
  row.append(label, made, make('span', number, 'number'));
  return row;
}

// Whether the evidence of a robot counts, and whether it is that of the others.
function sight(row) {
  if (row.blind) return [row.sees, 'dead sees'];
  if (row.apart.length) return [`not as most: ${row.apart.join(', ')}`, 'suspect'];
  return [row.sees, row.sees === 'yes' ? 'alive' : ''];
}

function showRobots(picture) {
  rows($('robots'), picture.robots.map((row) => {
    const known = row.age_s >= 0;
    const age = row.heard || !known ? '' : `, ${row.age_s.toFixed(0)} s ago`;
    return {
      kind: row.heard ? '' : 'unheard',
      data: { robot: row.robot, state: row.heard ? row.state : 'unheard' },
      cells: [
        row.robot,
        [`${row.state}${age}${row.health ? ', slow' : ''}${row.problem ? ', no progress' : ''}`,
          row.problem ? 'dead' : row.state],
        sight(row),
        row.part,
        row.role.replace('_', '-'),
        known ? (row.has_quorum ? 'yes' : ['NO', 'no']) : '',
        ...[row.term, row.commit_index, row.applied_index].map((n) => (known ? `${n}` : '')),
        known ? `${row.refused_frames}` : '',
      ],
    };
  }));
}

const DETECTOR_LOOKS = { working: 'alive', warning: 'suspect', waiting: 'suspect' };

function showDetectors({ detectors }) {
  $('detection').hidden = !detectors.length;
  rows($('detectors'), detectors.map((row) => {
    const look = DETECTOR_LOOKS[row.state] ?? 'dead';
    return {
      data: { robot: row.robot, state: row.state },
      cells: [
        `${row.robot}/${row.node}`,
        row.model,
        [row.state, look],
        `${row.rate_hz ?? '-'}`,
        row.old_s === null ? [row.detections || '-', 'choice sees']
          : [`${row.old_s.toFixed(0)} s ago: ${row.detections}`, 'sees'],
        [row.problem, `${look} sees`],
      ],
    };
  }));
}

let allLinks = false;

function showLinks({ link_rows: links }) {
  $('link_figures').hidden = !links.length;
  $('more_links').hidden = links.length <= LINKS_SHOWN;
  $('more_links').textContent = allLinks ? 'show the worst only' : `show all ${links.length}`;
  rows($('links'), (allLinks ? links : links.slice(0, LINKS_SHOWN)).map((link) => ({
    cells: [
      link.robot,
      link.peer,
      percent(link.loss_out) || '-',
      percent(link.loss_in) || '-',
      link.round_trip_s === null ? '-' : `${(1e3 * link.round_trip_s).toFixed(1)} ms`,
      `${link.lag ?? '-'}`,
      [link.problem, 'dead sees'],
    ],
  })));
}

function showBudgets(picture) {
  $('legacy').textContent = picture.legacy.length
    ? `Every frame goes to all robots (older release or format_max: ${picture.legacy.join(', ')}).`
    : '';
  const shown = [];
  for (const row of picture.robots) {
    const { sends } = row;
    if (!row.heard || !sends) continue;
    let title = `${row.robot}: ${sends.estimated ? '~' : ''}${rate(sends.bytes_per_second)}`;
    if (sends.budget) title += ` of ${rate(sends.budget)}`;
    if (row.bytes_per_second) {
      title += `, one copy ~${rate(sends.one_copy_bytes_per_second)} of ${rate(row.bytes_per_second)}`;
    }
    shown.push(make('h3', title));
    const payload = row.classes.reduce((sum, use) => sum + use.bytes_per_second, 0);
    for (const use of row.classes) {
      if (use.bytes_per_second < 0.5 && !use.pressure) continue;
      const share = use.bytes_per_second / (payload || 1);
      const waiting = use.pressure ? ', waits' : '';
      shown.push(meter(use.name, share, rate(use.bytes_per_second) + waiting,
        use.pressure ? 'pressed' : ''));
    }
  }
  $('budgets').replaceChildren(...shown);
}

function showSubjects(picture) {
  $('subjects').replaceChildren(...picture.subjects.map((each) => {
    const block = make('div', '', 'subject');
    block.dataset.subject = each.subject;
    const title = make('h3', `${each.subject}: `);
    const answer = each.answer;
    title.append(make('b', answer ? answer.choice : 'no answer'));
    if (answer) title.append(` (${answer.status}, ${answer.level}, revision ${answer.revision})`);
    if (!each.at_one) title.append(' ', make('b', 'NOT ALL THE SAME', 'apart'));
    block.append(title);
    if (answer) block.append(meter('the swarm', answer.confidence ?? 0, percent(answer.confidence)));
    if (each.together.length) {
      const best = each.together.indexOf(Math.max(...each.together));
      block.append(meter('beliefs together', each.together[best],
        `${each.labels[best]} ${percent(each.together[best])}`));
    }
    for (const belief of each.beliefs) {
      block.append(meter(belief.robot, belief.confidence,
        `${belief.choice} ${percent(belief.confidence)}`,
        belief.apart ? 'apart' : belief.fresh ? '' : 'stale'));
    }
    if (!each.at_one) {
      for (const one of each.answers) {
        block.append(meter(one.robot, one.confidence ?? 0, `answers ${one.choice}`));
      }
    }
    return block;
  }));
}

let allDecisions = false;
function showDecisions(picture) {
  const lines = picture.decisions.slice(-100).reverse();
  rows($('decisions'), lines.slice(0, allDecisions ? 100 : DECISIONS_SHOWN).map((line) => ({
    data: { subject: line.subject, choice: line.choice, index: line.index },
    cells: [
      new Date(line.time_ns / 1e6).toLocaleTimeString(),
      line.subject,
      [line.choice, 'choice'],
      line.choice ? percent(line.confidence) : '',
      [line.status === 'DECIDED' || !line.reason ? line.status : `${line.status}: ${line.reason}`,
        `reason ${line.status}`],
      line.voters.join(', ') || line.proposer,
      line.known_by.join(', '),
      line.level,
      line.index ? `${line.index}` : '',
    ],
  })));
  $('more').hidden = lines.length <= DECISIONS_SHOWN;
  $('more').textContent = allDecisions ? 'the newest only' : `all ${lines.length}`;
}

function showObjects(picture) {
  const { objects } = picture;
  $('things').hidden = !objects.length;
  drawMap($('map'), picture);
  rows($('objects'), objects.map((each) => {
    const speed = Math.hypot(...each.velocity_mps);
    return {
      data: { object: each.id },
      cells: [each.id, [each.label || '?', 'choice'], percent(each.probability),
        each.place_m.map((x) => x.toFixed(2)).join(', '), speed ? speed.toFixed(2) : '',
        each.voters.join(', ')],
    };
  }));
}

function showWork({ work }) {
  rows($('tasks'), work.tasks.map((task) => ({
    data: { task: task.task }, cells: [task.task, task.status, task.robots.join(', '), task.reason],
  })));
  rows($('missions'), work.missions.map((mission) => ({
    data: { mission: mission.mission },
    cells: [mission.mission, mission.name, mission.status, mission.worker,
      mission.under_way.join('; ')],
  })));
  $('work').textContent = work.problem
    ? `${work.robot} tells nothing new: ${work.problem}` : work.robot ? `as ${work.robot} has it` : '';
}

// What a person has seen, and so what the button beside it releases: a later stop holds.
let stops = [];
function showStops(picture) {
  stops = picture.stops;
  $('stops').textContent = stops.length ? `stops in force: ${stops.join(', ')}` : '';
}

function show(picture) {
  $('headline').textContent = headline(picture);
  $('headline').className = picture.has_quorum && !picture.alarms.length ? 'good' : 'bad';
  document.title = headline(picture);
  $('alarms').replaceChildren(...picture.alarms.map((text) => make('li', text)));
  $('network').textContent = network(picture) || 'all robots are together';
  $('network').className = network(picture) ? 'bad' : '';
  draw($('graph'), picture);
  showRobots(picture);
  showDetectors(picture);
  showLinks(picture);
  showBudgets(picture);
  showSubjects(picture);
  showDecisions(picture);
  showObjects(picture);
  showWork(picture);
  showStops(picture);
  const heard = picture.robots.filter((row) => row.heard);
  options($('robot'), [['', 'the leader'], ...heard.map((row) => [row.robot, row.robot])]);
  const voters = heard.filter((row) => row.part === 'voter');
  options($('target'), [['', 'the most fit'], ...voters.map((row) => [row.robot, row.robot])]);
  options($('subjects_known'), picture.subjects.map((each) => [each.subject, '']));
}

let swarm = '';
function connect() {
  const scheme = location.protocol === 'https:' ? 'wss' : 'ws';
  const socket = new WebSocket(`${scheme}://${location.host}/api/live`);
  socket.onopen = () => {
    $('connection').textContent = 'live';
    $('connection').className = '';
  };
  socket.onmessage = (message) => {
    const picture = JSON.parse(message.data);
    // The one before has ended: what it did is not drawn as if this one had.
    if (swarm && picture.swarm && swarm !== picture.swarm) plots.forget();
    swarm = picture.swarm;
    show(picture);
    if (plotted) plots.add(picture);
  };
  socket.onclose = () => {
    $('connection').textContent = 'not connected: what is shown is old';
    $('connection').className = 'lost';
    setTimeout(connect, RETRY_MS);
  };
}

async function post(path, fields) {
  try {
    const response = await fetch(path, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json', Authorization: `Bearer ${$('token').value}` },
      body: JSON.stringify(fields),
    });
    return await response.json();
  } catch (error) {
    return { error: `no answer: ${error.message}` };
  }
}

async function ask(path, fields, words, output = $('answer')) {
  output.className = '';
  output.textContent = 'asking ...';
  const answer = await post(path, fields);
  const good = answer.status === 'DECIDED';
  output.className = good ? 'good' : 'bad';
  output.textContent = answer.error ?? (good ? words(answer) : `${answer.status}: ${answer.reason}`);
}

$('more').addEventListener('click', () => { allDecisions = !allDecisions; });
$('more_links').addEventListener('click', () => { allLinks = !allLinks; });

$('propose').addEventListener('submit', (event) => {
  event.preventDefault();
  const fields = { subject: $('subject').value, choice: $('choice').value, robot: $('robot').value };
  ask('/api/propose', fields, (answer) => `DECIDED: ${answer.subject} = ${answer.choice}, `
    + `revision ${answer.revision}, ${answer.level}${answer.index ? ` at ${answer.index}` : ''}`);
});

$('transfer').addEventListener('submit', (event) => {
  event.preventDefault();
  ask('/api/transfer', { target: $('target').value }, (answer) => `${answer.leader} leads`);
});

$('stopping').addEventListener('submit', (event) => {
  event.preventDefault();
  ask('/api/stop', {}, () => 'all robots are at rest', $('motion'));
});

$('release').addEventListener('click', () => {
  ask('/api/release', { stops }, (answer) => `released: ${answer.stops.join(', ')}`, $('motion'));
});

let plotted = false;
const access = await (await fetch('/api/access')).json();
$('access').textContent = access.read_only ? 'read only: it was started without a token' : '';
for (const id of ['token', 'subject', 'choice', 'robot', 'send', 'target', 'hand_over',
  'stop', 'release']) {
  $(id).disabled = access.read_only;
}
connect();
if (!access.read_only) watchQuestions(post, $('token'), $('questions'));
plotted = access.plots && await plots.load();
if (!plotted) {
  $('plots').className = 'missing';
  $('plots_missing').textContent = 'needs plotly where the dashboard runs: pip install plotly';
}
