/** Faults of the server's connections and state while it keeps running. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Fault, type FaultTargets, oneTtl, oneTtlPlusReconnect } from './fault.ts';

const onAllServers = (targets: FaultTargets, ...command: string[]) =>
  Promise.all(targets.servers.map((server) => server.command(...command)));

function clientKill(type: 'normal' | 'pubsub', what: string): Fault {
  return {
    what,
    graceMs: oneTtlPlusReconnect,
    async inject(targets, random) {
      for (let time = 0; time < 2; time++) {
        await onAllServers(targets, 'CLIENT', 'KILL', 'TYPE', type, 'SKIPME', 'yes');
        await sleep(random.between(50, 450));
      }
      return {};
    },
  };
}

export const killConnections = clientKill('normal', 'CLIENT KILL TYPE normal, twice');
export const killSubscriptions = clientKill('pubsub', 'CLIENT KILL TYPE pubsub, twice');

export const pauseClients: Fault = {
  what: 'CLIENT PAUSE 100 to 600 ms',
  graceMs: oneTtlPlusReconnect,
  async inject(targets, random) {
    const ms = Math.round(random.between(100, 600));
    await onAllServers(targets, 'CLIENT', 'PAUSE', String(ms), random.pick(['ALL', 'WRITE']));
    await sleep(ms);
    return {};
  },
};

export const flushScripts: Fault = {
  what: 'SCRIPT FLUSH',
  graceMs: () => 0,
  async inject(targets) {
    await onAllServers(targets, 'SCRIPT', 'FLUSH');
    return {};
  },
};

/** Revokes pub/sub permissions, so waiters have to poll. */
export const noMessages: Fault = {
  what: 'no messages for 0.3 to 1.5 s (ACL)',
  graceMs: oneTtlPlusReconnect,
  async inject(targets, random) {
    await onAllServers(targets, 'ACL', 'SETUSER', 'default', 'resetchannels');
    await sleep(random.between(300, 1_500));
    await onAllServers(targets, 'ACL', 'SETUSER', 'default', 'allchannels');
    return {};
  },
};

export const loseQueues: Fault = {
  what: 'queues deleted',
  graceMs: oneTtl,
  async inject({ servers, names }) {
    const queues = names.map((name) => `holdfast:{${name}}:queue:`);
    await Promise.all(servers.map((server) => server.command('DEL', ...queues)));
    return {};
  },
};

export const stopServer: Fault = {
  what: 'server stopped past the ttl (SIGSTOP)',
  graceMs: oneTtlPlusReconnect,
  exclusive: true,
  async inject({ servers, ttlMs }, random) {
    for (const server of servers) server.stop();
    await sleep(ttlMs * random.between(1.1, 1.8));
    for (const server of servers) server.cont();
    return {};
  },
};

export const stopNode: Fault = {
  what: 'one node stopped past the ttl (SIGSTOP)',
  graceMs: oneTtlPlusReconnect,
  exclusive: true,
  async inject({ servers, ttlMs }, random) {
    const node = random.pick(servers);
    node.stop();
    await sleep(ttlMs * random.between(1.1, 1.8));
    node.cont();
    return {};
  },
};

export const flushAll: Fault = {
  what: 'FLUSHALL',
  graceMs: oneTtl,
  exclusive: true,
  losesData: true,
  async inject(targets) {
    await onAllServers(targets, 'FLUSHALL');
    return {};
  },
};
