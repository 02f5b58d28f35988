/**
 * A relay that gives a server a small, fixed capacity, so that a high load needs little CPU time. It queues
 * the commands that exceed it, and serves its connections in turn, as Redis does.
 */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeCommand, freePort, RespParser } from '@holdfast/testkit';

const HOST = '127.0.0.1';
/** Unused capacity carries over for this long, so that late timers do not reduce it. */
const CARRY_OVER_MS = 200;

/** A script costs one unit per key, so that batching adds no capacity. Any other command costs one. */
function unitsOf([name = '', , keys]: readonly string[]): number {
  return /^eval/i.test(name) ? Math.max(1, Number(keys)) : 1;
}

export class Bottleneck implements Disposable {
  readonly port: number;
  /** The server for new connections. */
  targetPort: number;
  unitsPerSecond = Number.POSITIVE_INFINITY;
  servedUnits = 0;
  private readonly listener = createServer({ noDelay: true }, (client) => void this.serve(client));
  private readonly clients = new Set<Socket>();
  private busyUntil = 0;

  private constructor(port: number, targetPort: number) {
    this.port = port;
    this.targetPort = targetPort;
  }

  static async start(targetPort: number): Promise<Bottleneck> {
    const bottleneck = new Bottleneck(await freePort(), targetPort);
    await bottleneck.open();
    return bottleneck;
  }

  async open(): Promise<void> {
    await once(this.listener.listen(this.port, HOST), 'listening');
  }

  /** Closes all connections, drops their queued commands, and refuses new ones until `open`. */
  close(): void {
    this.listener.close();
    for (const client of this.clients) client.destroy();
  }

  /** Serves nothing for this long, while the commands queue up. */
  stall(forMs: number): Promise<void> {
    this.busyUntil = performance.now() + forMs;
    return sleep(forMs);
  }

  /** Serves every command at once for this long. */
  async liftLimit(forMs: number): Promise<void> {
    const { unitsPerSecond } = this;
    this.unitsPerSecond = Number.POSITIVE_INFINITY;
    await sleep(forMs);
    this.unitsPerSecond = unitsPerSecond;
  }

  private async serve(client: Socket): Promise<void> {
    const server = connect({ port: this.targetPort, host: HOST, noDelay: true });
    for (const socket of [client, server]) socket.on('error', () => client.destroy());
    server.pipe(client);
    this.clients.add(client);
    // It rejects when a fault closes the connection.
    await this.forward(client, server).catch(() => {});
    this.clients.delete(client);
    server.destroy();
  }

  private async forward(client: Socket, server: Socket): Promise<void> {
    const parser = new RespParser();
    for await (const chunk of client)
      for (const command of parser.push(chunk) as string[][]) {
        await this.spend(unitsOf(command));
        if (client.destroyed) return;
        server.write(encodeCommand(command));
      }
  }

  private async spend(units: number): Promise<void> {
    const now = performance.now();
    this.busyUntil = Math.max(this.busyUntil, now - CARRY_OVER_MS) + (units * 1_000) / this.unitsPerSecond;
    if (this.busyUntil > now) await sleep(this.busyUntil - now);
    this.servedUnits += units;
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
