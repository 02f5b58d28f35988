/** A common interface to the model and a real server, for comparing their replies. */
import { Redis } from 'ioredis';
import type { RedisProcess } from '../../../../testkit/src/index.ts';
import { ModelServer, type Reply } from './model-server.ts';
import { Times } from './times.ts';

const HOUR_MS = 3_600_000;

/** Normalises errors to their code, and ttls to whole hours. */
export type Said = null | string | number | readonly Said[];

export interface Side {
  readonly times: Times;
  call(...command: string[]): Promise<Said>;
  /** The messages received since the last call. */
  received(): Promise<string[]>;
}

function said(name: string, reply: unknown): Said {
  if (reply instanceof Error) return `!${reply.message.split(' ', 1)[0]}`;
  if (Array.isArray(reply)) return reply.map((item) => said('', item));
  return name === 'PTTL' && Number(reply) > 0 ? Math.round(Number(reply) / HOUR_MS) : (reply as Said);
}

export function modelSide(channels: readonly string[]): Side {
  let nowMs = Date.now();
  const server = new ModelServer(() => {
    nowMs += 0.25;
    return nowMs;
  });
  const texts: string[] = [];
  for (const channel of channels) server.subscribe(channel, (text) => texts.push(text));
  const ask = (name = '', ...args: string[]): Reply | Error => {
    try {
      return server.call(name, ...args);
    } catch (error) {
      return error as Error;
    }
  };
  return {
    times: new Times(),
    call: async (...command) => said(command[0] ?? '', ask(...command)),
    received: async () => texts.splice(0),
  };
}

/** Makes sides of one server, with one subscriber for all of them. */
export async function realSides(server: RedisProcess, channels: readonly string[]) {
  const subscriber = new Redis(server.port);
  const texts: string[] = [];
  subscriber.on('message', (_, text) => texts.push(text));
  await subscriber.subscribe(...channels);
  const side = async (): Promise<Side> => {
    await server.command('FLUSHALL');
    return {
      times: new Times(),
      call: async (...command) => said(command[0] ?? '', (await server.pipeline([command]))[0]),
      received: async () => {
        // Its reply arrives after all earlier messages.
        await subscriber.ping();
        return texts.splice(0);
      },
    };
  };
  return { side, close: () => subscriber.disconnect() };
}
