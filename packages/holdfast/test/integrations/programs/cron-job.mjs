/** A background task of node-cron that runs until its child process ends. */
process.on('message', ({ exitWith }) => exitWith === undefined || process.exit(exitWith));

export const task = () => new Promise(() => {});
