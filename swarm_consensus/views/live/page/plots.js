// Plots of the traffic and the beliefs since the consensus page was opened.
// The dashboard serves plotly.js from the Python package plotly, if that is installed.

import { address } from './address.js';
import { access } from './api.js';
import { button, byId, make, options } from './elements.js';
import { confidenceText } from './format.js';

const SAMPLES_MAX = 600;
const DRAW_MS = 1000;
// Drawing blocks the page, so on a slow machine it pauses for this multiple of the time that it took.
const PAUSE_FACTOR = 5;
// More lines cannot be told apart, so only the busiest robots are drawn.
const ROBOTS_DRAWN_MAX = 24;
const HEIGHT = 260;
// Lines are interrupted where no snapshot came for this long.
const GAP_MS = 3000;

const samples = [];

// Plotly shows times as they are in UTC; people want those of their clocks.
function local(ms) {
  return new Date(ms - new Date(ms).getTimezoneOffset() * 60000).toISOString().slice(0, 23);
}

function numberNames({ answer, beliefs }) {
  const numbers = answer?.numbers?.length ? answer.numbers : beliefs[0]?.measured ?? [];
  return numbers.map((number) => number.name);
}

// Returns the part of a snapshot that the plots need.
function sample(picture) {
  const bytes = new Map();
  for (const row of picture.robots) {
    const { sends } = row;
    if (!row.heard || !sends) continue;
    bytes.set(row.robot, {
      total: sends.bytes_per_second,
      radioBudget: sends.budget || null,
      oneCopy: row.bytes_per_second ? sends.one_copy_bytes_per_second : null,
      oneCopyBudget: row.bytes_per_second || null,
    });
  }
  const subjects = new Map(picture.subjects.map((each) => [each.subject, {
    labels: each.labels.length ? each.labels : numberNames(each),
    hasNumbers: !each.labels.length && numberNames(each).length > 0,
    together: each.together,
    answer: each.answer,
    beliefs: new Map(each.beliefs.filter((belief) => belief.fresh)
      .map((belief) => [belief.robot, belief.measured?.length ? belief.measured : belief.probabilities])),
  }]));
  return { time: local(Date.now()), bytes, subjects };
}

// Sets the options of a list and returns the chosen one; `first` is the default.
function offer(select, wanted, first = '') {
  const chosen = select.value;
  options(select, wanted.map((each) => [each, each]));
  if (!wanted.includes(chosen) && wanted.includes(first)) select.value = first;
  return select.value;
}

const COLORS = ['#2a78d6', '#e69f00', '#009e73', '#cc79a7', '#d55e00', '#56b4e9', '#8a6fdf', '#b8a800'];
const SYMBOLS = ['circle', 'square', 'diamond', 'cross', 'x', 'triangle-up', 'triangle-down', 'star', 'hourglass'];
const known = [];

// Each robot has a colour and a symbol.
function look(robot, style = {}) {
  if (!known.includes(robot)) known.push(robot);
  const number = known.indexOf(robot);
  return {
    mode: 'lines+markers',
    line: { color: COLORS[number % COLORS.length], ...style },
    marker: { symbol: SYMBOLS[number % SYMBOLS.length], size: 7, maxdisplayed: 6 },
  };
}

// Plotly interprets some markup in texts, and names come from the network.
const plain = (text) => text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

function layout(lines, title, more) {
  const ink = getComputedStyle(document.body).color;
  const line = getComputedStyle(byId('plots')).borderTopColor;
  const axis = { gridcolor: line, linecolor: line, zerolinecolor: line, automargin: true };
  return {
    height: HEIGHT,
    margin: { t: 8, r: 8, b: 30, l: 50 },
    paper_bgcolor: 'rgba(0,0,0,0)',
    plot_bgcolor: 'rgba(0,0,0,0)',
    font: { color: ink, size: 12 },
    showlegend: true,
    legend: { orientation: 'v' },
    hovermode: 'closest',
    // What people have zoomed to stays while data come.
    uirevision: title,
    // Without lines, plotly would label the axis with days of the year 2000.
    xaxis: { ...axis, type: 'date', nticks: 6, tickangle: 0, showticklabels: lines.length > 0 },
    yaxis: { ...axis, rangemode: 'tozero', title: { text: title }, ...more },
  };
}

function line(name, values, more = {}) {
  return {
    type: 'scatter',
    mode: 'lines',
    name: plain(name),
    x: samples.map((each) => each.time),
    y: values,
    connectgaps: false,
    ...more,
  };
}

const react = (place, lines, title, more) =>
  window.Plotly.react(place, lines, layout(lines, title, more), { displayModeBar: false, responsive: true });

function drawBytes(robots) {
  const lines = [];
  for (const robot of robots) {
    const of = samples.map((each) => each.bytes.get(robot));
    for (const [name, key, style] of [
      [robot, 'total', {}],
      [`${robot}: radio budget`, 'radioBudget', { dash: 'dash' }],
      [`${robot}: one copy (estimate)`, 'oneCopy', { width: 1 }],
      [`${robot}: one-copy budget`, 'oneCopyBudget', { width: 1, dash: 'dot' }],
    ]) {
      const values = of.map((each) => each?.[key] ?? null);
      if (values.some((each) => each !== null)) {
        lines.push(line(name, values, look(robot, style)));
      }
    }
  }
  return react(byId('plot_bytes'), lines, 'bytes a second', {});
}

// Draws each robot's values of one number, and the swarm's estimate with its interval.
function drawNumber(robots, history, name) {
  const named = (numbers) => numbers?.find((number) => number.name === name);
  const lines = robots.map((robot) =>
    line(robot, history.map((each) => named(each?.beliefs.get(robot))?.value ?? null), look(robot)));
  const estimates = history.map((each) => named(each?.answer?.numbers));
  const offset = (sign) => estimates.map((each) => (each ? each.value + sign * each.margin : null));
  const limit = { line: { color: 'gray', width: 1, dash: 'dot' }, legendgroup: 'interval' };
  lines.push(line('the swarm', offset(0), { line: { color: 'gray', width: 4 } }),
    line('95 % interval', offset(1), limit), line('95 % interval', offset(-1), { ...limit, showlegend: false }));
  return react(byId('plot_beliefs'), lines.filter(({ y }) => y.some((each) => each !== null)), name, { rangemode: 'normal' });
}

function drawBeliefs(robots) {
  const now = samples[samples.length - 1].subjects;
  const subject = offer(byId('plot_subject'), [...now.keys()]);
  const labels = now.get(subject)?.labels ?? [];
  const label = offer(byId('plot_label'), labels, now.get(subject)?.answer?.choice);
  // Where the labels of a subject change, what was said of others is not drawn as if it were of these.
  const of = samples.map((each) => {
    const found = each.subjects.get(subject);
    return found && found.labels.join('\n') === labels.join('\n') ? found : null;
  });
  if (now.get(subject)?.hasNumbers) return drawNumber(robots, of, label);
  const number = labels.indexOf(label);
  const lines = robots.map((robot) =>
    line(robot, of.map((each) => each?.beliefs.get(robot)?.[number] ?? null), look(robot)));
  lines.push(line('beliefs together', of.map((each) => each?.together[number] ?? null),
    { line: { color: 'gray', width: 4 } }));
  const decided = of.map((each) => (each?.answer?.choice === label ? each.answer.confidence : null));
  lines.push(line('the swarm', decided, { mode: 'lines+markers', marker: { size: 4 },
    line: { color: 'gray', dash: 'dot' } }));
  // Plotly's own label would round up to 1.
  for (const each of lines) Object.assign(each, { hovertext: each.y.map(confidenceText), hoverinfo: 'x+text+name' });
  return react(byId('plot_beliefs'), lines.filter(({ y }) => y.some((each) => each !== null)),
    'probability', { range: [0, 1.02] });
}

export function createPlots() {
  const remark = make('p', '', 'muted');
  const choices = ['plot_subject', 'plot_label'].map((id) => make('select', '', '', { id }));
  const places = ['plot_beliefs', 'plot_bytes'].map((id) => make('div', '', 'plot', { id }));
  const beliefs = make('div', [
    make('div', [make('label', ['Beliefs on', choices[0]], 'field'), make('label', ['Label or number', choices[1]], 'field')], 'toolbar'),
    places[0],
  ]);
  const body = make('div', [make('h3', 'Bytes sent, by robot'), places[1], beliefs], '', { hidden: true });
  // Loading plotly blocks the page, including the stop button, so the user has to ask for it.
  const load = button('Draw plots', () => {
    load.disabled = true;
    const script = make('script', '', '', { src: address('/plotly.js') });
    script.onerror = () => {
      load.disabled = false;
      load.textContent = 'plotly did not load: try again';
    };
    document.head.append(script);
  }, '', { hidden: true });
  let swarm = '';
  let sampledAt = Infinity;
  let dueAt = 0;
  for (const select of choices) select.onchange = () => { dueAt = 0; };

  function show(picture) {
    if (!access.plots) {
      remark.textContent = 'Plots need the Python package plotly where the dashboard runs. See "Optional packages" in docs/getting-started.md.';
      return;
    }
    load.hidden = Boolean(window.Plotly);
    if (swarm !== picture.swarm) samples.length = 0;
    swarm = picture.swarm;
    if (performance.now() - sampledAt > GAP_MS) samples.push(sample({ robots: [], subjects: [] }));
    sampledAt = performance.now();
    samples.push(sample(picture));
    samples.splice(0, samples.length - SAMPLES_MAX);
    const cut = picture.robots.length > ROBOTS_DRAWN_MAX
      ? `; the ${ROBOTS_DRAWN_MAX} of ${picture.robots.length} robots that send most` : '';
    remark.textContent = `Traffic and beliefs since this page was opened${cut}.`;
    if (!window.Plotly || performance.now() < dueAt) return;
    const start = performance.now();
    const sends = samples.at(-1).bytes;
    const robots = picture.robots.map((row) => row.robot)
      .sort((a, b) => (sends.get(b)?.total ?? 0) - (sends.get(a)?.total ?? 0))
      .slice(0, ROBOTS_DRAWN_MAX).sort();
    body.hidden = false;
    beliefs.hidden = !samples.some((each) => [...each.subjects.values()].some((one) => one.beliefs.size));
    drawBytes(robots);
    if (!beliefs.hidden) drawBeliefs(robots);
    const end = performance.now();
    dueAt = end + Math.max(DRAW_MS, PAUSE_FACTOR * (end - start));
  }

  return {
    element: make('section', [make('h2', 'Over time'), remark, load, body], 'card', { id: 'plots' }),
    show,
    close: () => places.forEach((place) => window.Plotly?.purge(place)),
  };
}
