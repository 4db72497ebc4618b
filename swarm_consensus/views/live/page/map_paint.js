// Paints one frame of the map.

import { LabelSpace, distanceTo, nearestIn } from './map_labels.js';
import { LINES, SYMBOLS, TURN, drawEllipse, drawFloor, drawLine, drawSymbol, drawZone, isSame } from './map_symbols.js';

const GRID_PX = 110;
// Limits for the time that a frame takes. Zooming in shows the rest.
const LABELS_MAX = 250;
const OPEN_TASKS_MAX = 600;
// With more links than this, only poor ones and those of an emphasized robot are drawn.
const LINKS_MAX = 60;
// Symbols shrink if they have less than this area each, in square pixels.
const CROWDED_AREA = 2500;
// With more robots in view than this, their labels have only the name.
const NOTES_MAX = 15;
// With more open tasks in view than this, their names would only be noise.
const OPEN_NAMES_MAX = 6;
const LINE_PX = 15;
// The label of a robot keeps this gap from other robots, and moves this far to find room.
const APART_PX = 10;
const MOVES_PX = [0, 7, 20, 36, 56];
const TEXT_MAX = 36;
const LABEL_ORDER = ['adrift', 'manual', 'troubled', 'stale', 'held', 'working', 'idle', 'present', 'unanswered', 'absent', 'closed',
  'decided', 'undecided', 'taken', 'charger', 'location', 'open'];

function paintGrid(pen, theme, view) {
  const step = view.roundLength(GRID_PX) * view.scale;
  const [left, top] = view.toScreen(0, 0).map((pixels) => pixels % step);
  pen.save();
  Object.assign(pen, { globalAlpha: 0.14, fillStyle: theme.edge });
  for (let x = left; x < view.width; x += step) pen.fillRect(Math.round(x), 0, 1, view.height);
  for (let y = top; y < view.height; y += step) pen.fillRect(0, Math.round(y), view.width, 1);
  pen.restore();
}

function paintSearch(pen, theme, view, { grid: { x, y, cell, columns, rows }, ...search }) {
  const [floor, seen] = [search.floor, search.seen].map((mask) => atob(mask));
  const bit = (mask, index) => (mask.charCodeAt(index >> 3) >> (index & 7)) & 1;
  const kind = (index) => bit(floor, index) + bit(seen, index);
  // Whole pixels of the screen leave no seams between the rows.
  const ratio = pen.getTransform().d;
  const corner = (column, row) => view.toScreen(x + column * cell, y + row * cell).map((at) => Math.round(at * ratio) / ratio);
  const boxes = [[], [], []];
  for (let row = 0; row < rows; row += 1) {
    for (let first = 0, end = 1; end <= columns; end += 1) {
      if (end < columns && kind(row * columns + end) === kind(row * columns + first)) continue;
      const [[left, top], [right, bottom]] = [corner(first, row + 1), corner(end, row)];
      boxes[kind(row * columns + first)].push([left, top, right - left, bottom - top]);
      first = end;
    }
  }
  drawFloor(pen, theme, 'unseen', boxes[1]);
  drawFloor(pen, theme, 'searched', boxes[2]);
}

function paintZone(pen, theme, view, { style, corners, unseen }) {
  // Whole pixels leave no seams between the cells.
  const corner = (x, y) => view.toScreen(x, y).map(Math.round);
  const boxes = unseen.map(([x, y, farX, farY]) => {
    const [[left, top], [right, bottom]] = [corner(x, farY), corner(farX, y)];
    return [left, top, right - left, bottom - top];
  });
  drawZone(pen, theme, style, corners.map((each) => view.toScreen(...each)), boxes);
}

function paintObjectDetails(pen, theme, view, { mark, at }) {
  const [major, minor, angle] = mark.ellipse ?? [0, 0, 0];
  if (major * view.scale > SYMBOLS.decided.radius) {
    drawEllipse(pen, theme, at, major * view.scale, minor * view.scale, angle);
  }
  const [right, up] = mark.velocity ?? [0, 0];
  if (!right && !up) return;
  // The line ends where the object will be in a second.
  pen.beginPath();
  pen.moveTo(...at);
  pen.lineTo(...view.toScreen(mark.x + right, mark.y + up));
  Object.assign(pen, { strokeStyle: theme['map-object'], lineWidth: 2 });
  pen.setLineDash([]);
  pen.stroke();
}

/** Return one task for each square of the screen, with squares so large that not too many remain. */
function thinned(tasks) {
  for (let side = 4; ; side *= 1.5) {
    const squares = new Map(tasks.map((each) => [
      Math.floor(each.at[0] / side) * 65536 + Math.floor(each.at[1] / side), each]));
    if (squares.size <= OPEN_TASKS_MAX) return [...squares.values()];
  }
}

function shortened(text) {
  const letters = [...text];
  return letters.length > TEXT_MAX ? [...letters.slice(0, TEXT_MAX / 2), '…', ...letters.slice(-TEXT_MAX / 2)].join('') : text;
}

/** Place the label of a robot clear of the others. It gets a line unless it is right beside its robot. */
function placeRobotLabel(space, item, robots, width, height) {
  const isApart = (box) => robots.every((other) => other === item || distanceTo(box, other.at) > other.radius + APART_PX);
  for (const move of MOVES_PX) {
    const box = space.place(item.at, item.radius + move, width, height, isApart);
    if (box) return { ...box, hasLine: distanceTo(box, item.at) > item.radius + MOVES_PX[1] };
  }
  return null;
}

function paintLabelLine(pen, theme, { at: [x, y], label }) {
  pen.beginPath();
  pen.moveTo(x, y);
  pen.lineTo(...nearestIn(label, [x, y]));
  Object.assign(pen, { strokeStyle: theme.ink, lineWidth: 1 });
  pen.setLineDash([]);
  pen.stroke();
}

function paintLabel(pen, theme, space, item, withNote, robots) {
  const { mark, at, radius } = item;
  const isRobot = mark.kind === 'robot';
  const color = { robot: 'ink', object: 'map-object' }[mark.kind] ?? SYMBOLS[mark.style].color;
  const lines = [[shortened(mark.text), `${isRobot ? 700 : 400} 12px ${theme.font}`, color]];
  if (withNote && mark.note) lines.push([shortened(mark.note), `400 11px ${theme.font}`, 'faint']);
  const width = 4 + Math.max(...lines.map(([text, font]) => Object.assign(pen, { font }).measureText(text).width));
  const height = lines.length * LINE_PX + 2;
  // A larger symbol may be at the same place, such as the task at an object.
  item.label = isRobot ? placeRobotLabel(space, item, robots, width, height)
    : space.place(at, radius, width, height) ?? space.place(at, radius + 7, width, height);
  if (!item.label) {
    if (lines.length > 1) paintLabel(pen, theme, space, item, false, robots);
    return;
  }
  if (item.label.hasLine) paintLabelLine(pen, theme, item);
  const { left, top } = item.label;
  item.showsNote = lines.length > 1;
  // A halo keeps the text readable on walls and lines.
  Object.assign(pen, { strokeStyle: theme.card, lineWidth: 3, textAlign: 'left', textBaseline: 'middle' });
  pen.setLineDash([]);
  lines.forEach(([text, font, name], number) => {
    const start = [left + 2, top + 1.5 + (number + 0.5) * LINE_PX];
    Object.assign(pen, { font, fillStyle: theme[name] });
    pen.strokeText(text, ...start);
    pen.fillText(text, ...start);
  });
}

function paintLabels(pen, theme, view, items, { emphasized, covered }) {
  const space = new LabelSpace(view.width, view.height);
  const block = ({ at: [x, y], radius }) => space.block({ left: x - radius, top: y - radius, width: 2 * radius, height: 2 * radius });
  const isEmphasized = ({ mark }) => emphasized.some((each) => isSame(each, mark));
  const rank = (item) => (isEmphasized(item) ? -1 : LABEL_ORDER.indexOf(item.mark.style));
  const robots = items.filter(({ mark }) => mark.kind === 'robot');
  const ordered = items.map((item) => [rank(item), item]).sort(([one], [other]) => one - other).map(([, item]) => item);
  const isFirst = (item) => item.mark.kind === 'robot' || isEmphasized(item);
  covered.forEach((box) => space.block(box));
  // In a crowd, the name of a robot matters more than the symbol of a task or an object.
  (items.length > LABELS_MAX ? robots : items).forEach(block);
  const labelled = ordered.slice(0, LABELS_MAX);
  for (const item of labelled.filter(isFirst)) {
    paintLabel(pen, theme, space, item, isEmphasized(item) || robots.length <= NOTES_MAX, robots);
  }
  items.forEach(block);
  const isOpen = ({ mark }) => mark.style === 'open';
  const namesOpen = items.filter(isOpen).length <= OPEN_NAMES_MAX;
  const named = new Set(robots.filter(({ showsNote }) => showsNote).map(({ mark }) => mark.note));
  for (const item of labelled.filter((each) => !isFirst(each))) {
    item.namedByRobot = item.mark.style === 'taken' && named.has(item.mark.id);
    if (!item.namedByRobot && (namesOpen || !isOpen(item))) paintLabel(pen, theme, space, item, false);
  }
}

/**
 * Paint a scene. `emphasized` are the {kind, id} that get a ring; `covered` are boxes without labels.
 * Returns the painted {mark, at, radius, label} from bottom to top, and how many were left out.
 */
export function paint(pen, theme, view, scene, { showsAllLinks, emphasized, covered }) {
  paintGrid(pen, theme, view);
  if (scene.search) paintSearch(pen, theme, view, scene.search);
  for (const zone of scene.zones) paintZone(pen, theme, view, zone);
  const visible = (marks) => marks.map((mark) => ({ mark, at: view.toScreen(mark.x, mark.y) }))
    .filter(({ at }) => view.contains(at, SYMBOLS.idle.radius));
  const [tasks, objects, robots] = [scene.tasks, scene.objects, scene.robots].map(visible);
  const open = tasks.filter(({ mark }) => mark.style === 'open');
  const drawn = thinned(open);
  const items = [...visible(scene.locations), ...visible(scene.areas), ...visible(scene.zones), ...drawn,
    ...tasks.filter(({ mark }) => mark.style !== 'open'), ...objects, ...robots];
  const size = items.length * CROWDED_AREA > view.width * view.height ? 0.65 : 1;
  for (const item of items) item.radius = size * (SYMBOLS[item.mark.style].radius + (item.mark.yaw == null ? 0 : 5));
  const links = scene.lines.filter(({ ends, style }) => ends && (showsAllLinks || !LINES[style].sound));
  const matters = ({ style, ends }) => ['weak', 'one_way'].includes(style)
    || emphasized.some(({ kind, id }) => kind === 'robot' && ends.includes(id));
  const drawnLinks = links.length > LINKS_MAX ? links.filter(matters) : links;

  for (const item of objects) paintObjectDetails(pen, theme, view, item);
  for (const { style, points, width } of [...drawnLinks, ...scene.lines.filter(({ ends }) => !ends)]) {
    drawLine(pen, theme, style, points.map((point) => view.toScreen(...point)), width && width * view.scale);
  }
  for (const { mark, at, radius } of items) {
    drawSymbol(pen, theme, mark.style, at, size, mark.yaw);
    if (!emphasized.some((each) => isSame(each, mark))) continue;
    pen.beginPath();
    pen.arc(...at, radius + 3, 0, TURN);
    Object.assign(pen, { strokeStyle: theme.ink, lineWidth: 1.5 });
    pen.stroke();
  }
  paintLabels(pen, theme, view, items, { emphasized, covered });
  return { items, hiddenTasks: open.length - drawn.length, hiddenLinks: links.length - drawnLinks.length };
}
