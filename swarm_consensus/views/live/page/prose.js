// Shows the robots' sentences, which are written for a terminal.

import { make } from './elements.js';
import { byName, listed } from './format.js';
import { collection } from './store.js';

// A stop is identified as ROBOT:BOOT#NUMBER. It replaces that robot's earlier stops, so the robot names it.
const STOP_ID = /(?:stopped: )?([^\s,:(]+):\d+#\d+(?:\/[\w-]+)?/g;

/** Return the robots through which stops were requested, such as "via robot_1, robot_2". */
export const stopOrigins = (ids) => `via ${listed([...new Set(ids.map((id) => id.replace(STOP_ID, '$1')))].sort(byName))}`;

/** Return a sentence with readable names of stops. A user's text, such as "bay:12#3", names no robot and stays. */
export const withStopNames = (text) => text.replace(STOP_ID, (id, robot) => (collection('robots').has(robot) ? `the stop via ${robot}` : id));

/** Return a sentence as content, with `quoted` parts as code and readable names of stops. */
export const prose = (text) => text.split(/`([^`]+)`/).map((part, at) => (at % 2 ? make('code', part) : withStopNames(part)));
