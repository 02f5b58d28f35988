/**
 * Step 9: faults that no interleaving of commands on one server can show, because the server itself fails, its
 * clock jumps, or a client stalls. It uses real servers, a real connection and real processes. Quorum locks
 * appear twice: hand-written, and as Holdfast's quorum.
 */
import type { Step } from '../explore/step.ts';
import { majorityClockJumps, quorumClockJumps } from './fail-over/clock-jump.ts';
import { majorityFailOver, majorityForgets } from './fail-over/majority.ts';
import { handMadeFailOver, holdfastFailOver } from './fail-over/one-primary.ts';
import { pausedClient } from './fail-over/paused-client.ts';
import { quorumFailOver, quorumForgets, quorumKilled } from './fail-over/quorum.ts';

export const failOver: Step = {
  id: '9',
  name: 'fail-over',
  about:
    'Replication is asynchronous, so a failover can lose a lock and admit a second holder. A quorum, as in the Redlock algorithm, helps as long as no server loses its data, and no server’s clock jumps forward. Five servers survive two failures where three survive one, but they cost five independent machines with persistence, and five connections in each client. Every acquire, renewal and release goes to all five, which is five times the commands of one server, and waits for the third reply. A paused client can always write late; only the resource can reject that write, using a fencing token. Martin Kleppmann’s critique, “How to do distributed locking”, objects that Redlock has no such token, and that it fails if a server’s clock jumps, which the last two scripts show. Redlock’s author, Salvatore Sanfilippo, replies in “Is Redlock safe?” that the lock’s random value allows a compare-and-set, and that operators can prevent clock jumps.',
  scenarios: [],
  scripts: [
    {
      ...handMadeFailOver,
      name: 'one primary, its replica is promoted',
      about:
        'A acquires the lock of step 3 on a primary whose replica is disconnected, and B on the promoted replica.',
      expects: 'bug',
    },
    {
      ...holdfastFailOver,
      name: 'Holdfast on one primary, its replica is promoted',
      about:
        "Holdfast on a single server also grants two leases. B's fencing token is higher, so the resource can tell them apart.",
      expects: 'bug',
    },
    {
      ...pausedClient(false),
      name: 'a paused client, no fencing token',
      about: 'A checks its lease and is paused. B acquires the lock and writes, then A resumes and writes.',
      expects: 'bug',
    },
    {
      ...pausedClient(true),
      name: 'a paused client, a fencing token',
      about:
        'As above, so A and B both work. But the resource rejects the stale fencing token, and keeps the right value.',
      expects: 'no bug',
    },
    {
      ...majorityFailOver,
      name: 'a hand-written quorum of three, one fails over',
      about: 'A has the lock on three servers; one is replaced by a stale replica; B tries all three.',
      expects: 'no bug',
    },
    {
      ...majorityForgets,
      name: 'a hand-written quorum of three, one loses its data',
      about:
        'A has the lock on two of three servers, the third was down; one of the two restarts without its data; B tries all three.',
      expects: 'bug',
    },
    {
      ...quorumFailOver(3),
      name: 'Holdfast over three servers, one fails over',
      about:
        'A holds a lease on all three servers; one is replaced by a stale replica; B tries to acquire it, and A renews.',
      expects: 'no bug',
    },
    {
      ...quorumKilled(3),
      name: 'Holdfast over three servers, one is killed',
      about: 'A holds a lease on all three servers; one is killed; B tries the others, and A renews.',
      expects: 'no bug',
    },
    {
      ...quorumForgets(3),
      name: 'Holdfast over three servers, one loses its data',
      about:
        'A holds a lease on two of three servers and cannot reach the third; one of the two restarts without its data; B tries all three. Both hold a lease, but B has the higher token.',
      expects: 'bug',
    },
    {
      ...quorumFailOver(5),
      name: 'Holdfast over five servers, one fails over',
      about:
        'A holds a lease on all five servers; one is replaced by a stale replica; B tries to acquire it, and A renews.',
      expects: 'no bug',
    },
    {
      ...quorumKilled(5),
      name: 'Holdfast over five servers, two are killed',
      about: 'A holds a lease on all five servers; two are killed; B tries the others, and A renews.',
      expects: 'no bug',
    },
    {
      ...quorumForgets(5),
      name: 'Holdfast over five servers, one loses its data',
      about:
        'A holds a lease on three of five servers and cannot reach the others; one of the three restarts without its data; B tries all five. Both hold a lease, but B has the higher token.',
      expects: 'bug',
    },
    {
      ...majorityClockJumps,
      name: 'a hand-written quorum of three, one clock jumps forward',
      about:
        "A has the lock on two of three servers; the third was down. Then the clock of one of the two jumps forward, as when NTP or an operator sets it. Redis expires keys by that clock, so A's key expires early there, and B gets a majority. This lock has no fencing token that would tell a resource which holder came later.",
      expects: 'bug',
    },
    {
      ...quorumClockJumps,
      name: 'Holdfast over three servers, one clock jumps forward',
      about:
        "Holdfast cannot prevent this either: after the same jump, A and B both hold a lease. But B has the higher fencing token, so a resource that checks tokens refuses A's writes once B has written. Until then, it still accepts them. To prevent the jump itself, configure NTP to adjust the servers' clocks gradually (slew), and never to step them.",
      expects: 'bug',
    },
  ],
};
