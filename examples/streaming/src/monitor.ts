/* The stream server's connection log, an independent check on the semaphore. */
import { machineNow } from '@holdfast/example-common';

/** The credentials in a subscriber's request. */
export interface Ticket {
  subscriber: string;
  seat: number;
  /** The fencing token of that slot. */
  token: number;
}

export interface Connection extends Ticket {
  openedAt: number;
  closedAt: number | undefined;
  /** Events pushed to it. */
  sent: number;
  /** Closed by the server because a newer fencing token claimed its slot. */
  displaced: boolean;
}

export class Monitor {
  readonly all: Connection[] = [];
  maxOpen = 0;

  get open(): Connection[] {
    return this.all.filter(({ closedAt }) => closedAt === undefined);
  }

  admit(ticket: Ticket): Connection {
    const connection = { ...ticket, openedAt: machineNow(), closedAt: undefined, sent: 0, displaced: false };
    this.all.push(connection);
    this.maxOpen = Math.max(this.maxOpen, this.open.length);
    return connection;
  }

  close(connection: Connection): void {
    connection.closedAt ??= machineNow();
  }

  /** The latest connection of this subscriber. */
  of(subscriber: string): Connection {
    const found = this.all.findLast((connection) => connection.subscriber === subscriber);
    if (!found) throw new Error(`${subscriber} has never been connected`);
    return found;
  }
}
