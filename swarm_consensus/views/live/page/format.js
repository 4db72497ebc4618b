// Numbers and times as text. A missing value becomes '-', never 0.

export function percent(share) {
  if (share == null) return '-';
  // Rounding must not turn "almost" into "certainly".
  const whole = Math.round(100 * share);
  if (whole === 100 && share < 1) return '>99 %';
  return whole === 0 && share > 0 ? '<1 %' : `${whole} %`;
}

// No evidence gives certainty: fusion reaches exactly 1 only by floating-point rounding.
export function confidenceText(probability) {
  return probability >= 0.995 ? '> 99 %' : percent(probability);
}

export function rate(bytesPerSecond) {
  if (bytesPerSecond >= 1e6) return `${(bytesPerSecond / 1e6).toFixed(1)} MB/s`;
  if (bytesPerSecond >= 1e3) return `${(bytesPerSecond / 1e3).toFixed(1)} kB/s`;
  return `${bytesPerSecond.toFixed(0)} B/s`;
}

export function duration(seconds) {
  if (seconds == null) return '-';
  const whole = Math.max(0, Math.round(seconds));
  if (whole < 60) return `${whole} s`;
  if (whole < 3600) return `${Math.floor(whole / 60)} min ${whole % 60} s`;
  return `${Math.floor(whole / 3600)} h ${Math.floor((whole % 3600) / 60)} min`;
}

// The first use of `Intl` loads locale data and blocks the page, so this module does without it.
const timeOfDay = (date) => [date.getHours(), date.getMinutes(), date.getSeconds()]
  .map((part) => String(part).padStart(2, '0')).join(':');
const padded = (name) => name.toLowerCase().replace(/\d+/g, (digits) => digits.padStart(20, '0'));

// Under simulated time, a robot's clock begins at 0.
export const SIMULATED_BELOW_S = 1e9;

/** Return the local time of day of a Unix time in seconds, or the age of a simulation. */
export function clock(seconds) {
  if (seconds == null) return '-';
  return seconds < SIMULATED_BELOW_S ? `sim ${duration(seconds)}` : timeOfDay(new Date(1e3 * seconds));
}

/** Return a whole number with commas between its thousands. */
export const grouped = (count) => String(count).replace(/\B(?=(\d{3})+$)/g, ',');

export const counted = (count, noun) => `${count} ${noun}${count === 1 ? '' : 's'}`;

/** Return the first names, and how many are left out. */
export function listed(names, limit = 3) {
  const more = names.length > limit ? ` and ${names.length - limit} more` : '';
  return names.slice(0, limit).join(', ') + more;
}

/** Compare names so that robot_2 comes before robot_10. */
export function byName(one, other) {
  const [first, second] = [padded(one), padded(other)];
  return (first > second) - (first < second);
}
