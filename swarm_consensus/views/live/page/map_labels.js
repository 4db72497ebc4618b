// Places labels so that they cover neither each other nor a symbol. Earlier labels take precedence.

const CELL_PX = 4;

/** Return the point of a box that is nearest to another point. */
export const nearestIn = ({ left, top, width, height }, [x, y]) => (
  [Math.min(Math.max(x, left), left + width), Math.min(Math.max(y, top), top + height)]);

export function distanceTo(box, at) {
  const [x, y] = nearestIn(box, at);
  return Math.hypot(x - at[0], y - at[1]);
}

export class LabelSpace {
  constructor(width, height) {
    this.width = width;
    this.height = height;
    this.columns = Math.ceil(width / CELL_PX) + 1;
    this.taken = new Uint8Array(this.columns * (Math.ceil(height / CELL_PX) + 1));
  }

  /** Return the [start, end) of each row of cells below a box. */
  #rows({ left, top, width, height }) {
    const cell = (pixels, limit) => Math.floor(Math.min(limit, Math.max(0, pixels)) / CELL_PX);
    const [first, last] = [cell(left, this.width), cell(left + width, this.width)];
    const rows = [];
    for (let row = cell(top, this.height); row <= cell(top + height, this.height); row += 1) {
      rows.push([row * this.columns + first, row * this.columns + last + 1]);
    }
    return rows;
  }

  block(box) {
    for (const [start, end] of this.#rows(box)) this.taken.fill(1, start, end);
  }

  #isFree(box) {
    const { left, top, width, height } = box;
    if (left < 0 || top < 0 || left + width > this.width || top + height > this.height) return false;
    return this.#rows(box).every(([start, end]) => !this.taken.subarray(start, end).includes(1));
  }

  /** Reserve and return a box beside a symbol, or return null if no free box `suits`. */
  place([x, y], radius, width, height, suits = () => true) {
    const gap = radius + CELL_PX;
    const [right, left, above, below] = [x + gap, x - gap - width, y - gap - height, y + gap];
    const box = [
      [right, y - height / 2], [left, y - height / 2], [x - width / 2, above], [x - width / 2, below],
      [right, above], [right, below], [left, above], [left, below],
    ].map((corner) => ({ left: corner[0], top: corner[1], width, height })).find((each) => this.#isFree(each) && suits(each));
    if (box) this.block(box);
    return box ?? null;
  }
}
