/* The quorum semaphore: LIMIT slots, each a quorum lock; a lease of k permits is k slots.

   Each of CLIENTS retries indefinitely, at slots of its choice; client 0 wants PERMITS of them, the others one. A vote is
   one step for all its slots. An attempt asks for all of them or none, or for as many as are free. A client holds the
   permits if enough slots have a majority each. What a lock's model shows (quorum-lock) is not repeated: a vote of an attempt
   that is not over stays; whatever else blocks a slot is modelled as a delayed vote.

   Property: never more permits held than LIMIT, no slot held twice.

   -DPERMITS=n
   -DHANDOFF=1   a node gives its lowest free slots to a waiter that has none there, so nodes may choose different ones
   -DRESERVE=1   a node reserves any free slots for client 0, for a while; a vote of that client may take them
   Deliberately broken:
   -DCOUNTS=1    nodes count: each takes any LIMIT holders, in the order in which they come; a majority of nodes is enough
   -DHANDOFF=2   a majority of nodes is enough, whichever slots they have handed over
   -DRESERVE=2   a reservation counts as a vote
   -DWHOLE=2     a node that votes for all slots or none checks only that one is free
   Not modelled: fences (quorum-fence, one for each slot), what a client does after a tie, which is only a choice of when and
   where to try again, waiting (quorum-wait), setLimit (quorum-limit). */
#ifndef NODES
#define NODES 3
#endif
#ifndef CLIENTS
#define CLIENTS 3
#endif
#ifndef LIMIT
#define LIMIT 2
#endif
#ifndef PERMITS
#define PERMITS 1
#endif
#ifndef COUNTS
#define COUNTS 0
#endif
#ifndef HANDOFF
#define HANDOFF 0
#endif
#ifndef RESERVE
#define RESERVE 0
#endif
#ifndef WHOLE
#define WHOLE 1
#endif
#define MAJ (NODES / 2 + 1)
#define RESERVED (CLIENTS + 1)
#define AT(x, n) ((x) * NODES + (n))
#define has(bits, s) (((bits) >> (s)) & 1)
#define permits(c) (c == 0 -> PERMITS : 1)
#define isOwn(c, i) (slot[i] == c + 1 || (c == 0 && slot[i] == RESERVED))
#define isVote(c, i) (slot[i] == c + 1 || (RESERVE == 2 && isOwn(c, i)))
#define isAvailable(c, i) (slot[i] == 0 || isOwn(c, i))

byte slot[LIMIT * NODES];        /* 0 free, client + 1, or RESERVED */
bool sent[CLIENTS * NODES];
byte want[CLIENTS];              /* the slots of the attempt: a bit for each; 0 = none */
bool whole[CLIENTS];             /* the attempt asks for all of them or none */
byte holds[CLIENTS];             /* the slots of the lease: a bit for each */

/* Sets `won` to the first slots that have a majority for c, and `found` to their number. */
inline count(c, s, n, votes, won, found) {
  for (s : 0 .. LIMIT - 1) {
    votes = (COUNTS || HANDOFF == 2 -> votes : 0);
    for (n : 0 .. NODES - 1) { votes = votes + isVote(c, AT(s, n)) };
    if
    :: votes >= MAJ && found < permits(c) -> won = won | (1 << s); found++
    :: else
    fi
  };
  s = 0; n = 0; votes = 0
}

active [CLIENTS] proctype client() {
  byte c = _pid; byte s; byte n; byte votes; byte won; byte found; byte sum;
end: do
  :: atomic { want[c] == 0 ->                                    /* an attempt */
       if
       :: permits(c) == 1 -> select (s : 0 .. LIMIT - 1); want[c] = 1 << s
       :: permits(c) == 2 -> want[c] = 3
       :: permits(c) == 2 && LIMIT > 2 -> want[c] = 5
       :: permits(c) == 2 && LIMIT > 2 -> want[c] = 6
       fi;
       if
       :: permits(c) > 1 -> whole[c] = true
       :: true
       fi;
       for (n : 0 .. NODES - 1) { sent[AT(c, n)] = true };
       s = 0; n = 0 }
  :: d_step { want[c] != 0 && holds[c] == 0 ->
       count(c, s, n, votes, won, found);
       won = (found == permits(c) -> won : 0);
       for (n : 0 .. CLIENTS - 1) { assert(COUNTS || HANDOFF == 2 || (holds[n] & won) == 0) };
       holds[c] = won;
       for (n : 0 .. CLIENTS - 1) { sum = sum + (holds[n] != 0 -> permits(n) : 0) };
       assert(sum <= LIMIT);
       won = 0; found = 0; sum = 0; n = 0 }
  :: d_step { want[c] != 0 ->                                    /* failed, released, or over by its own clock */
       want[c] = 0; whole[c] = false; holds[c] = 0;
       for (n : 0 .. NODES - 1) {
         sent[AT(c, n)] = false;
         for (s : 0 .. LIMIT - 1) { slot[AT(s, n)] = (isOwn(c, AT(s, n)) -> 0 : slot[AT(s, n)]) }
       };
       s = 0; n = 0 }
  od
}

active [CLIENTS * NODES] proctype node() {
  byte c = (_pid - CLIENTS) / NODES; byte n = (_pid - CLIENTS) % NODES; byte s; byte free; byte own;
end: do
  :: d_step { sent[AT(c, n)] ->                                  /* slots-vote.lua */
       sent[AT(c, n)] = false;
       for (s : 0 .. LIMIT - 1) { free = free + (has(want[c], s) && isAvailable(c, AT(s, n))) };
       for (s : 0 .. LIMIT - 1) {
         if
         :: COUNTS && slot[AT(s, n)] == 0 && own == 0 -> slot[AT(s, n)] = c + 1; own = 1
         :: !COUNTS && has(want[c], s) && isAvailable(c, AT(s, n)) && (!whole[c] || free == permits(c)) -> slot[AT(s, n)] = c + 1
         :: WHOLE == 2 && has(want[c], s) && whole[c] && free > 0 -> slot[AT(s, n)] = c + 1
         :: else
         fi
       };
       s = 0; free = 0; own = 0 }
#if HANDOFF
  :: d_step { want[c] != 0 && !sent[AT(c, n)] ->                 /* serve-slots.lua */
       for (s : 0 .. LIMIT - 1) { free = free + (slot[AT(s, n)] == 0); own = own + isOwn(c, AT(s, n)) };
       free = (own == 0 && free >= permits(c) -> permits(c) : 0);
       for (s : 0 .. LIMIT - 1) {
         if
         :: free > 0 && slot[AT(s, n)] == 0 -> slot[AT(s, n)] = c + 1; free--
         :: else
         fi
       };
       s = 0; own = 0 }
#endif
#if RESERVE
  :: atomic { c == 0 && want[c] != 0 ->                          /* a reservation begins, or expires */
       select (s : 0 .. LIMIT - 1);
       slot[AT(s, n)] = (slot[AT(s, n)] == 0 -> RESERVED : (slot[AT(s, n)] == RESERVED -> 0 : slot[AT(s, n)]));
       s = 0 }
#endif
  od
}
