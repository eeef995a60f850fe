/**
 * The build gives these to undici in place of the globals. undici waits for an immediate before it
 * reuses a connection, so the fake timers of an application's tests would make calls hang.
 */

import timers from "node:timers";

export const { setImmediate, clearImmediate } = timers;
