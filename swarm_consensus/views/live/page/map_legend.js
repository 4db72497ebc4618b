// The text beside the canvas: the legend, and the list that says in words what the map shows.

import { make, row, table } from './elements.js';
import { floorButton } from './map_floor_forms.js';
import { FLOORS, LINES, SYMBOLS, drawEllipse, drawFloor, drawLine, drawSymbol, prepare } from './map_symbols.js';
import { link } from './router.js';

const ROWS_MAX = 100;
const NAMES_MAX = 8;
const SWATCH = [32, 18];

export const coordinates = ({ x, y }) => `x ${x.toFixed(1)} m, y ${y.toFixed(1)} m`;

/** Return the keys of the legend's entries that a scene needs. */
export function stylesOf({ robots, tasks, objects, locations, areas, zones, lines, search }, showsAllLinks) {
  const drawn = lines.filter(({ style }) => showsAllLinks || !LINES[style].sound);
  const styles = new Set([robots, tasks, objects, locations, areas, zones, drawn].flat().map(({ style }) => style));
  if (objects.some(({ ellipse }) => ellipse)) styles.add('ellipse');
  if (zones.some(({ unseen }) => unseen.length)) styles.add('unseen');
  if (search) styles.add('searched').add('unseen');
  return styles;
}

export function legendEntries(theme, styles) {
  const [width, height] = SWATCH;
  const symbol = (style) => (pen) => drawSymbol(pen, theme, style, [width / 2, height / 2], Math.min(1, 8 / SYMBOLS[style].radius));
  const line = (style) => (pen) => drawLine(pen, theme, style, [[0, height / 2], [width, height / 2]]);
  return [
    ...Object.entries(SYMBOLS).map(([style, { title }]) => [style, title, symbol(style)]),
    ['ellipse', '95 % region', (pen) => drawEllipse(pen, theme, [width / 2, height / 2], 13, 7, 0)],
    ...Object.entries(FLOORS).map(([style, title]) => [style, title, (pen) => drawFloor(pen, theme, style, [[0, 0, width, height]])]),
    ...Object.entries(LINES).map(([style, { title }]) => [style, title, line(style)]),
  ].filter(([style]) => styles.has(style)).map(([, title, draw]) => {
    const swatch = make('canvas', '', '', { 'aria-hidden': 'true' });
    draw(prepare(swatch, width, height));
    return make('li', [swatch, title]);
  });
}

export function unplacedNote(names) {
  if (!names.length) return null;
  const links = names.slice(0, NAMES_MAX).map((name, number) => [number ? ', ' : '', link('robot', name)]);
  const more = names.length > NAMES_MAX && ` and ${names.length - NAMES_MAX} more`;
  return make('li', ['No position: ', links, more]);
}

function describe(mark) {
  if (mark.kind === 'task') return mark.note;
  if (mark.kind === 'object') return mark.ellipse ? `${mark.text}, within ${mark.ellipse[0]} m` : mark.text;
  const heading = mark.yaw == null ? 'heading unknown' : `heading ${Math.round((mark.yaw * 180) / Math.PI)}°`;
  return [mark.note, heading].filter(Boolean).join(', ');
}

function section(title, headings, items, cells) {
  if (!items.length) return null;
  const rows = items.slice(0, ROWS_MAX).map((item) => row(item.id ?? item.ends.join(' '), cells(item)));
  const more = items.length > ROWS_MAX && make('p', `${items.length - ROWS_MAX} more are not listed.`, 'muted');
  return make('div', [table(`${title} on the map`, headings, rows), more], '', { 'data-key': title });
}

export function sceneTables({ robots, tasks, objects, locations, areas, zones, lines }) {
  const cells = (mark) => [link(mark.kind, mark.id), coordinates(mark), describe(mark)];
  const tables = [
    section('Robots', ['Robot', 'Position', 'State'], robots, cells),
    section('Zones', ['Zone', 'Position', 'Answer', 'Remark'], zones, (mark) => (
      [link(mark.kind, mark.id), coordinates(mark), mark.answer, mark.note])),
    section('Routes', ['Robot', 'Route', 'Held floor ends'], robots.filter(({ way }) => way), ({ id, way, ...mark }) => (
      [id, [way.text || way.state.replace('_', ' '), way.seconds > 0 && ` (${way.seconds} s)`, ' ', floorButton({ id, way, ...mark })], way.place])),
    section('Closed areas', ['Closed', 'From, to in m', 'Reason'], areas, (mark) => (
      [mark.id, mark.corners.map((each) => each.toFixed(1)).join(', '), [mark.note, ' ', floorButton(mark)]])),
    section('Tasks', ['Task', 'Position', 'State'], tasks, cells),
    section('Objects', ['Object', 'Position', 'Label'], objects, cells),
    section('Locations', ['Location', 'Position', 'Kind'], locations, (mark) => [mark.id, coordinates(mark), mark.note]),
    section('Links', ['Link', 'Quality'], lines.filter(({ ends }) => ends),
      ({ ends, style }) => [ends.join(' – '), LINES[style].title]),
  ];
  return tables.some(Boolean) ? tables : make('p', 'Nothing is on the map.', 'muted');
}
