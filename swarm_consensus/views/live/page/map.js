// The map of objects from above, x to the right and y up, with the robots that say where they are.

const SVG = 'http://www.w3.org/2000/svg';
const WIDTH = 800;
// Around the outermost things, in m, and the least that is shown.
const MARGIN_M = 1;
const SPAN_MIN_M = 4;
const COLORS = 8;

function element(name, attributes, parent, text = '') {
  const made = document.createElementNS(SVG, name);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  made.textContent = text;
  parent.append(made);
  return made;
}

// Equal labels have equal colours, whatever else is on the map.
function color(label) {
  let sum = 0;
  for (const letter of label) sum = (31 * sum + letter.codePointAt(0)) % 65521;
  return sum % COLORS;
}

export function drawMap(svg, { objects, places, robots }) {
  const heard = robots.filter((row) => row.heard && places[row.robot]);
  const points = [...objects.map((each) => each.place_m), ...heard.map((row) => places[row.robot])];
  if (!points.length) return;
  const [left, right] = [Math.min, Math.max].map((end) => end(...points.map(([x]) => x)));
  const [low, high] = [Math.min, Math.max].map((end) => end(...points.map(([, y]) => y)));
  const span = Math.max(right - left, SPAN_MIN_M) + 2 * MARGIN_M;
  const scale = WIDTH / span;
  const height = (high - low + 2 * MARGIN_M) * scale;
  const at = ([x, y]) => [(x - (left + right) / 2 + span / 2) * scale, (high + MARGIN_M - y) * scale];
  svg.setAttribute('viewBox', `0 0 ${WIDTH} ${height}`);
  svg.replaceChildren();
  for (const each of objects) {
    const [x, y] = at(each.place_m);
    const group = element('g', { class: `object color${color(each.label)}` }, svg);
    group.dataset.object = each.id;
    const radius = Math.max(6, (scale * Math.max(each.size_m[0], each.size_m[1])) / 2);
    element('circle', { cx: x, cy: y, r: radius }, group);
    const [vx, vy] = each.velocity_mps;
    // Where it is in a second.
    element('line', { x1: x, y1: y, x2: x + vx * scale, y2: y - vy * scale }, group);
    element('text', { x, y: y + radius + 15 }, group, `${each.label || '?'} ${each.id.split('_').pop()}`);
  }
  for (const row of heard) {
    const [x, y] = at(places[row.robot]);
    const group = element('g', { class: 'robot' }, svg);
    element('rect', { x: x - 7, y: y - 7, width: 14, height: 14 }, group);
    element('text', { x, y: y - 12 }, group, row.robot);
  }
}
