// The symbols and lines of the map; the legend draws the same ones. No two differ by colour alone.

export const TURN = 2 * Math.PI;
const COLORS = ['card', 'line', 'edge', 'ink', 'faint', 'blue', 'good', 'warn', 'bad', 'map-object'];

export const isSame = (one, other) => one?.kind === other?.kind && one?.id === other?.id;

export function readTheme(element) {
  const style = getComputedStyle(element);
  const colors = COLORS.map((name) => [name, style.getPropertyValue(`--${name}`).trim()]);
  return { ...Object.fromEntries(colors), font: style.fontFamily };
}

/** Give a canvas one pixel for each pixel of the screen; return its empty context in CSS pixels. */
export function prepare(canvas, width, height, pixelRatio = devicePixelRatio) {
  const [columns, rows] = [width, height].map((side) => Math.max(1, Math.round(side * pixelRatio)));
  if (canvas.width !== columns || canvas.height !== rows) Object.assign(canvas, { width: columns, height: rows });
  const pen = canvas.getContext('2d');
  pen.setTransform(columns / width, 0, 0, rows / height, 0, 0);
  pen.clearRect(0, 0, width, height);
  pen.lineJoin = 'round';
  return pen;
}

export const SYMBOLS = {
  working: { title: 'Robot with a task', radius: 11, color: 'blue', filled: true },
  idle: { title: 'Robot', radius: 11, color: 'blue' },
  troubled: { title: 'Robot with a problem', radius: 11, color: 'warn', filled: true, sign: '!' },
  held: { title: 'Robot told to stop', radius: 11, color: 'bad', filled: true, sign: '‖' },
  stale: { title: 'Last known position', radius: 11, color: 'faint', dash: [3, 3], sign: '?' },
  adrift: { title: 'Lost robot', radius: 11, color: 'bad', dash: [3, 3], sign: '×' },
  manual: { title: 'Robot driven by hand', radius: 11, color: 'map-object', filled: true, sign: 'M' },
  closed: { title: 'Closed floor', radius: 7, color: 'bad', square: true, filled: true, sign: '×' },
  present: { title: 'Zone: present', radius: 8, color: 'bad', square: true, filled: true, sign: '!' },
  absent: { title: 'Zone: absent', radius: 8, color: 'good', square: true, filled: true, sign: '0' },
  unanswered: { title: 'Zone: no answer', radius: 8, color: 'warn', square: true, dash: [3, 3], sign: '?' },
  taken: { title: 'Assigned task', radius: 10, color: 'blue', diamond: true, filled: true },
  open: { title: 'Open task', radius: 7, color: 'faint', diamond: true },
  location: { title: 'Location', radius: 4, color: 'ink', square: true },
  charger: { title: 'Charger', radius: 4, color: 'good', square: true, filled: true },
  decided: { title: 'Object', radius: 5, color: 'map-object', filled: true },
  undecided: { title: 'Object, label not sure', radius: 5, color: 'map-object' },
};

export const LINES = {
  plan: { title: 'Planned route', color: 'blue', width: 3 },
  agreed: { title: 'Route in the log', color: 'blue', width: 1.5 },
  holds: { title: 'Held floor', color: 'blue', width: 12, alpha: 0.25 },
  blocks: { title: 'Floor of a lost robot, or in conflict', color: 'bad', width: 12, alpha: 0.3 },
  waits: { title: 'Waits for', color: 'warn', width: 2, dash: [6, 3], arrow: true },
  barrier: { title: 'Edge of closed floor', color: 'bad', width: 2.5, dash: [8, 4] },
  outdated: { title: 'Held floor, may be out of date', color: 'faint', width: 12, alpha: 0.2 },
  former: { title: 'Route or closed floor, may be out of date', color: 'faint', width: 1.5, dash: [2, 3] },
  straight: { title: 'Straight line to the task', color: 'blue', width: 1.5, dash: [7, 5] },
  transport: { title: 'Transport, from pickup to destination', color: 'faint', width: 1.5, dash: [1, 4] },
  good: { title: 'Good link', color: 'good', width: 1, sound: true },
  heard: { title: 'Link, not measured', color: 'edge', width: 1, dash: [2, 3], sound: true },
  weak: { title: 'Weak link', color: 'warn', width: 2, dash: [10, 3, 2, 3], sign: '!' },
  one_way: { title: 'One-way link', color: 'warn', width: 2, dash: [3, 4], sign: '½' },
  lost: { title: 'No link', color: 'bad', width: 1, dash: [2, 7], sign: '×' },
};

export const FLOORS = { searched: 'Searched floor', unseen: 'Floor not seen' };

/** Fill [left, top, width, height] boxes: searched floor is plain, and unseen floor is hatched. */
export function drawFloor(pen, theme, style, boxes) {
  const tile = new OffscreenCanvas(8, 8).getContext('2d');
  tile.fillStyle = theme.warn;
  for (let at = 0; at < 8; at += 1) tile.fillRect(at, 7 - at, 1, 1);
  pen.save();
  Object.assign(pen, style === 'unseen' ? { fillStyle: pen.createPattern(tile.canvas, 'repeat') } : { fillStyle: theme.good, globalAlpha: 0.18 });
  for (const box of boxes) pen.fillRect(...box);
  pen.restore();
}

/** Draw a zone, given its corners and the boxes of its unseen cells. Only an answer fills it. */
export function drawZone(pen, theme, style, corners, unseen) {
  const { color, filled } = SYMBOLS[style];
  const outline = new Path2D();
  for (const corner of corners) outline.lineTo(...corner);
  outline.closePath();
  pen.save();
  Object.assign(pen, { fillStyle: theme[color], strokeStyle: theme[color], lineWidth: 2, globalAlpha: 0.2 });
  if (filled) pen.fill(outline);
  pen.globalAlpha = 1;
  pen.setLineDash(filled ? [] : [8, 5]);
  pen.stroke(outline);
  pen.clip(outline);
  drawFloor(pen, theme, 'unseen', unseen);
  pen.restore();
}

function drawSign(pen, theme, sign, [x, y], color) {
  Object.assign(pen, { font: `700 13px ${theme.font}`, textAlign: 'center', textBaseline: 'middle', fillStyle: color });
  pen.fillText(sign, x, y + 1);
}

/** Draw a symbol. A robot gets a tip only if its heading `yaw` is known. */
export function drawSymbol(pen, theme, style, [x, y], size, yaw = null) {
  const radius = size * SYMBOLS[style].radius;
  const { color, filled, diamond, square, dash = [], sign } = SYMBOLS[style];
  pen.beginPath();
  if (diamond) {
    for (const [right, down] of [[1, 0], [0, 1], [-1, 0], [0, -1]]) pen.lineTo(x + right * radius, y + down * radius);
  } else if (square) {
    pen.rect(x - radius, y - radius, 2 * radius, 2 * radius);
    if (yaw !== null) for (const far of [1, 3]) pen[far > 1 ? 'lineTo' : 'moveTo'](x + far * radius * Math.cos(yaw), y - far * radius * Math.sin(yaw));
  } else if (yaw === null) {
    pen.arc(x, y, radius, 0, TURN);
  } else {
    pen.arc(x, y, radius, 1 - yaw, TURN - 1 - yaw);
    pen.lineTo(x + 1.85 * radius * Math.cos(yaw), y - 1.85 * radius * Math.sin(yaw));
  }
  pen.closePath();
  pen.fillStyle = theme[filled ? color : 'card'];
  pen.strokeStyle = theme[filled && !square ? 'card' : color];
  pen.lineWidth = filled || diamond ? 1.5 : 2;
  pen.setLineDash(dash);
  pen.fill();
  pen.stroke();
  if (sign) drawSign(pen, theme, sign, [x, y], theme[filled ? 'card' : color]);
}

/** Draw a line; a band of floor has its own `width` in pixels. */
export function drawLine(pen, theme, style, points, width = LINES[style].width) {
  const { color, dash = [], sign, alpha = 1, arrow } = LINES[style];
  const middle = [0, 1].map((axis) => (points[0][axis] + points[1][axis]) / 2);
  pen.beginPath();
  for (const point of points) pen.lineTo(...point);
  Object.assign(pen, { strokeStyle: theme[color], lineWidth: width, globalAlpha: alpha, lineCap: alpha < 1 ? 'round' : 'butt' });
  pen.setLineDash(dash);
  pen.stroke();
  Object.assign(pen, { globalAlpha: 1, lineCap: 'butt' });
  if (arrow) {
    const angle = Math.atan2(points[1][1] - points[0][1], points[1][0] - points[0][0]);
    pen.beginPath();
    for (const turn of [0, 2.4, -2.4]) pen.lineTo(middle[0] + 8 * Math.cos(angle + turn), middle[1] + 8 * Math.sin(angle + turn));
    pen.fillStyle = theme[color];
    pen.fill();
  }
  if (!sign) return;
  pen.fillStyle = theme.card;
  pen.fillRect(middle[0] - 6, middle[1] - 6, 12, 12);
  drawSign(pen, theme, sign, middle, theme[color]);
}

/** Draw the region in which an object probably is; the half axes are in pixels. */
export function drawEllipse(pen, theme, [x, y], major, minor, angle) {
  pen.save();
  pen.beginPath();
  pen.ellipse(x, y, major, minor, -angle, 0, TURN);
  Object.assign(pen, { fillStyle: theme['map-object'], strokeStyle: theme['map-object'], lineWidth: 1 });
  pen.setLineDash([]);
  pen.globalAlpha = 0.14;
  pen.fill();
  pen.globalAlpha = 0.6;
  pen.stroke();
  pen.restore();
}
