/* The workers: processes when there is a server, tasks of this process when there is none. */
import { machineNow, type Reports, WorkerHandle } from '@holdfast/example-common';
import { Holdfast, MemoryServer } from 'holdfast';
import type { Command, OpenCommand, Report } from './protocol.ts';
import { Seller } from './seller.ts';
import type { Shop } from './shop.ts';

export const NAMES = ['A', 'B', 'C', 'D'];

export interface Worker {
  readonly name: string;
  send(command: Command): void;
}

export class WorkerProcess extends WorkerHandle<OpenCommand | Command, Report> implements Worker {
  constructor(
    name: string,
    private readonly told: Reports<Report>,
  ) {
    super(name, new URL('./worker.js', import.meta.url), told);
  }

  async open(backend: { url: string; prefix: string }): Promise<void> {
    const ready = this.told.until('ready', this.name);
    this.send({ do: 'open', name: this.name, ...backend });
    await ready;
  }
}

class Task implements Worker {
  readonly name: string;
  private readonly seller: Seller;
  private readonly reports: Reports<Report>;

  constructor(name: string, server: MemoryServer, shop: Shop, reports: Reports<Report>) {
    this.name = name;
    this.reports = reports;
    const sendReport = async (event: object) =>
      reports.put({ ...event, from: name, at: machineNow() } as Report);
    this.seller = new Seller({ name, holdfast: Holdfast.inMemory({ server }), shop, sendReport });
  }

  send(command: Command): void {
    this.seller.handle(command).catch((error: Error) => this.reports.fail(error));
  }
}

export function startTasks(shop: Shop, reports: Reports<Report>): Worker[] {
  const server = new MemoryServer();
  return NAMES.map((name) => new Task(name, server, shop, reports));
}
