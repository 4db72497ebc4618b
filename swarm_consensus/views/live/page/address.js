// A proxy may serve the page below a path.

/** Return the URL of a path of the dashboard, such as '/api/access'. */
export const address = (path) => new URL(`..${path}`, import.meta.url).href;
