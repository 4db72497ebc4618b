// The visible part of the map, and the mouse, touch and keyboard input that moves it.
// The map has x to the right and y up, in metres. The screen has y down, in CSS pixels.

const SCALE_MIN = 1e-3;
const SCALE_MAX = 2000;
const SPAN_MIN_M = 4;
// The margins of a fitted map leave room for the buttons and the scale.
const MARGIN_PX = { across: 10, up: 44 };
// A pointer that moves less than this clicks.
const DRAG_PX = 5;
const KEY_PAN_PX = 40;
export const ZOOM_STEP = 1.5;

const limited = (scale) => Math.min(SCALE_MAX, Math.max(SCALE_MIN, scale));

export class Viewport {
  // The centre in m, and pixels per metre.
  x = 0;
  y = 0;
  scale = 50;
  width = 0;
  height = 0;

  toScreen(x, y) {
    return [this.width / 2 + (x - this.x) * this.scale, this.height / 2 - (y - this.y) * this.scale];
  }

  toMap(left, top) {
    return [this.x + (left - this.width / 2) / this.scale, this.y - (top - this.height / 2) / this.scale];
  }

  contains([left, top], margin = 0) {
    return left >= -margin && top >= -margin && left <= this.width + margin && top <= this.height + margin;
  }

  pan(right, down) {
    this.x -= right / this.scale;
    this.y += down / this.scale;
  }

  /** Zoom around a point of the screen, which keeps its place. */
  zoom(factor, left = this.width / 2, top = this.height / 2) {
    const fixed = this.toMap(left, top);
    this.scale = limited(this.scale * factor);
    const moved = this.toScreen(...fixed);
    this.pan(left - moved[0], top - moved[1]);
  }

  fit([left, bottom, right, top]) {
    const across = (this.width - 2 * MARGIN_PX.across) / Math.max(right - left, SPAN_MIN_M);
    const up = (this.height - 2 * MARGIN_PX.up) / Math.max(top - bottom, SPAN_MIN_M);
    this.scale = limited(Math.min(across, up));
    this.x = (left + right) / 2;
    this.y = (bottom + top) / 2;
  }

  /** Return the longest of 1, 2, 5, 10, ... m that fits into a number of pixels. */
  roundLength(pixels) {
    const metres = pixels / this.scale;
    const power = 10 ** Math.floor(Math.log10(metres));
    return power * ([5, 2].find((factor) => factor * power <= metres) ?? 1);
  }
}

/** Return [left, bottom, right, top] around `bounds` and the {x, y} points; null if there are none. */
export function enclose(bounds, points) {
  let [left, bottom, right, top] = bounds ?? [Infinity, Infinity, -Infinity, -Infinity];
  for (const { x, y } of points) {
    left = Math.min(left, x);
    right = Math.max(right, x);
    bottom = Math.min(bottom, y);
    top = Math.max(top, y);
  }
  return left <= right ? [left, bottom, right, top] : null;
}

/** Let the user move a viewport. `picked` and `hovered` get a point of the screen. */
export function steer(canvas, view, { moved, fitted, picked, hovered }) {
  const pointers = new Map();
  let dragged = false;
  const at = (event) => [event.offsetX, event.offsetY];

  canvas.onpointerdown = (event) => {
    if (event.button !== 0) return;
    canvas.setPointerCapture(event.pointerId);
    pointers.set(event.pointerId, at(event));
    dragged = pointers.size > 1;
  };
  canvas.onpointermove = (event) => {
    const [before, now] = [pointers.get(event.pointerId), at(event)];
    if (!before) {
      hovered(now);
      return;
    }
    const [right, down] = [now[0] - before[0], now[1] - before[1]];
    dragged ||= Math.hypot(right, down) > DRAG_PX;
    if (!dragged) return;
    pointers.set(event.pointerId, now);
    const other = [...pointers.values()].find((each) => each !== now);
    if (other) {
      const apart = ([left, top]) => Math.max(1, Math.hypot(left - other[0], top - other[1]));
      view.zoom(apart(now) / apart(before), (before[0] + other[0]) / 2, (before[1] + other[1]) / 2);
    }
    view.pan(right / pointers.size, down / pointers.size);
    moved();
  };
  canvas.onpointerup = (event) => pointers.delete(event.pointerId);
  canvas.onpointercancel = canvas.onpointerup;
  canvas.onpointerleave = () => hovered(null);
  canvas.onclick = (event) => {
    if (!dragged) picked(at(event));
  };
  canvas.addEventListener('wheel', (event) => {
    event.preventDefault();
    const pixels = event.deltaY * (event.deltaMode === WheelEvent.DOM_DELTA_PIXEL ? 1 : 30);
    // A pinch on a touchpad arrives as small steps with the control key.
    view.zoom(Math.exp(-pixels * (event.ctrlKey ? 0.01 : 0.002)), ...at(event));
    moved();
  }, { passive: false });

  canvas.onkeydown = (event) => {
    const step = event.shiftKey ? KEY_PAN_PX / 8 : KEY_PAN_PX;
    const move = {
      ArrowLeft: () => view.pan(step, 0),
      ArrowRight: () => view.pan(-step, 0),
      ArrowUp: () => view.pan(0, step),
      ArrowDown: () => view.pan(0, -step),
      '+': () => view.zoom(ZOOM_STEP),
      '=': () => view.zoom(ZOOM_STEP),
      '-': () => view.zoom(1 / ZOOM_STEP),
    }[event.key];
    const action = { 0: fitted, Enter: () => picked([view.width / 2, view.height / 2]) }[event.key];
    if (!(move || action) || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    move?.();
    (action ?? moved)();
  };
}
