import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import type { Access } from '../resource/fenced.ts';

export interface Resource {
  /** Writes to the resource. Resolves with true if it accepted all tokens. */
  write(access: Access): Promise<boolean>;
  /** Tells the resource who is waiting, so that faults can target a waiter. There is no reply. */
  setWaiting(id: string, name: string, waits: boolean): void;
  close(): void;
}

export async function connectResource(path: string): Promise<Resource> {
  const socket = connect(path);
  await once(socket, 'connect');
  const replies = new Map<number, (accepted: boolean) => void>();
  createInterface({ input: socket }).on('line', (line) => {
    const { n, accepted } = JSON.parse(line) as { n: number; accepted: boolean };
    replies.get(n)?.(accepted);
    replies.delete(n);
  });
  send(socket, { pid: process.pid });
  let requests = 0;
  return {
    write: (access) =>
      new Promise((resolve) => {
        replies.set(++requests, resolve);
        send(socket, { n: requests, ...access });
      }),
    setWaiting: (id, name, waits) => send(socket, { id, name, waits }),
    close: () => socket.destroy(),
  };
}

function send(socket: Socket, message: object): void {
  socket.write(`${JSON.stringify(message)}\n`);
}
