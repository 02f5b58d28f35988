/* The move of a stray vote (slots-move.lua), for one acquire of PERMITS of the quorum semaphore's SLOTS slots.

   Nodes hand the waiter any free slots with any token, and their messages may be late or lost. The waiter accepts a grant that
   a majority has sent alike, or makes attempts, whose votes may be late. It asks a node to move a stray vote before an attempt,
   or once it holds. A move that was sent runs at any later time, and any number of times. That covers a move that is late,
   repeated, overtaken, or waiting on the node. A renewal relies on any majority for each slot, and other votes may then expire.

   Property: a majority of the nodes keeps each vote on which the holder relies.

   -DRIVAL=1     a rival tries for one slot, again and again. It may leave at any time, which covers two votes that change places.
                 No slot is held twice
   -DLAPSE=1     the lease may expire unnoticed. No renewal succeeds after the rival has held one of its slots
   -DLOWER=1     the limit falls by 1, and renewals are followed by top-ups. No attempt that begins after that wins beside a
                 holder above the limit
   Deliberately broken:
   -DANYTOKEN=1  a move applies to whichever vote the holder has by then
   -DEARLY=1     the waiter moves a grant that may still count
   -DWHOLE=1     the slots that a vote keeps become reservations too
   -DREPLACE=1   a move takes slots that are not free
   -DCOUNTS=1    a vote keeps its token on its new slots
   -DABOVE=1     a vote may move above the limit
   Not modelled: the queue, the order of tokens (quorum-fence), several waiters that move. Only the first MOVERS nodes get moves,
   and each remembers one at a time. The top-up's 30 s count as longer than any attempt. */
#ifndef SLOTS
#define SLOTS 2
#endif
#ifndef PERMITS
#define PERMITS 1
#endif
#ifndef TOKENS
#define TOKENS 3
#endif
#ifndef ATTEMPTS
#define ATTEMPTS 1
#endif
#ifndef HANDOFFS
#define HANDOFFS 3
#endif
#ifndef MOVERS
#define MOVERS 1
#endif
#ifndef RIVAL
#define RIVAL 0
#endif
#ifndef LAPSE
#define LAPSE 0
#endif
#ifndef LOWER
#define LOWER 0
#endif
#ifndef ANYTOKEN
#define ANYTOKEN 0
#endif
#ifndef EARLY
#define EARLY 0
#endif
#ifndef WHOLE
#define WHOLE 0
#endif
#ifndef REPLACE
#define REPLACE 0
#endif
#ifndef COUNTS
#define COUNTS 0
#endif
#ifndef ABOVE
#define ABOVE 0
#endif
#define NODES 3
#define FREE 0
#define RESERVED (TOKENS + 1)
#define OTHER (TOKENS + 2)
#define AT(s, n) ((s) * NODES + (n))
#define has(bits, i) (((bits) >> (i)) & 1)
#define isMajority(nodes) (has(nodes, 0) + has(nodes, 1) + has(nodes, 2) >= 2)
#define isOwn(value) ((value) != FREE && (value) != OTHER)
/* A grant, a vote, a move and a lease are each a token with slots; 0 = none. */
#define pair(token, slots) ((token) * 8 + (slots))
#define tokenOf(x) ((x) / 8)
#define slotsOf(x) ((x) % 8)
#define isStray(grant, slots) ((slotsOf(grant) & ~(slots)) != 0)
#define eachSlot for (s : 0 .. SLOTS - 1)
#define eachNode for (n : 0 .. NODES - 1)
#define assign(condition, variable, value) variable = ((condition) -> (value) : variable)

byte slot[SLOTS * NODES];        /* FREE, the token of the waiter's vote, RESERVED for it, or the OTHER caller's vote */
byte told[NODES];                /* the node's last grant */
byte vote[NODES];                /* a vote on its way */
byte move[NODES];                /* a move that was sent */
byte stamp; byte want; byte yes; /* the last stamp; the slots of the open attempt, and the nodes that have accepted them */
byte lease;
byte relied[SLOTS];              /* the nodes on which the lease relies: a bit for each */
byte attempts; byte handOffs;
byte limit = SLOTS; byte high[NODES] = SLOTS;
byte rivalWants; byte rivalYes; byte rivalLimit; bool rivalHolds;
byte fenced[SLOTS];              /* the nodes where the rival has won the slot after the holder, and raised its fence */
bool hasLapsed; bool hasGap; bool isRenewed;
/* These are 0 between steps. */
byte s; byte n; byte own; byte free; byte late; byte found; byte chosen; byte token;

inline clear() { s = 0; n = 0; own = 0; free = 0; late = 0; found = 0; chosen = 0; token = 0 }

inline chooseSlots() {
  if
  :: PERMITS == 1 -> select (s : 0 .. SLOTS - 1); chosen = 1 << s
  :: PERMITS == 2 -> chosen = 3
  :: PERMITS == 2 -> chosen = 5
  :: PERMITS == 2 -> chosen = 6
  fi
}

/* Sets `own` and `free` to such slots of a node. */
inline survey(node) {
  own = 0; free = 0;
  eachSlot {
    own = own | (isOwn(slot[AT(s, node)]) << s);
    free = free | ((slot[AT(s, node)] == FREE && s < limit && !has(fenced[s], node)) << s)
  }
}

inline hold(x, nodes) {
  lease = x; want = 0; yes = 0; stamp = 0; attempts = 0;
  eachSlot { assign(has(slotsOf(lease), s), relied[s], nodes) }
}

active proctype waiter() {
end: do
  :: atomic { !lease && !want && attempts < ATTEMPTS && stamp < TOKENS ->          /* an attempt */
       select (token : stamp + 1 .. TOKENS); chooseSlots();
       stamp = token; want = chosen; attempts++;
       eachNode {
         if
         :: n < MOVERS && isStray(told[n], want) && (tokenOf(told[n]) < stamp || EARLY) -> move[n] = pair(tokenOf(told[n]), want)
         :: true
         fi;
         if
         :: vote[n] = pair(stamp, want)
         :: vote[n] != 0                                                           /* lost, while an earlier vote is still late */
         fi
       };
       clear() }
  :: d_step { want && isMajority(yes) -> found = yes; hold(pair(stamp, want), found); clear() }
  :: d_step { want -> want = 0; yes = 0 }                                          /* failed; its votes may expire */
  :: atomic { !lease ->                                                            /* quorum-subscriber.ts */
       select (chosen : 0 .. 1);
       eachNode { found = found | ((told[n] == told[chosen]) << n) };
       if
       :: isMajority(found) && tokenOf(told[chosen]) > stamp -> hold(told[chosen], found)
       :: else
       fi;
       clear() }
  :: atomic { lease ->                                                             /* a move once it holds */
       select (n : 0 .. MOVERS - 1);
       assign(isStray(told[n], slotsOf(lease)), move[n], pair(tokenOf(told[n]), slotsOf(lease)));
       clear() }
  :: atomic { lease ->                                                             /* a renewal that misses one node */
       select (late : 0 .. NODES - 1); chosen = 1;
       eachSlot {
         found = 0;
         eachNode { found = found | ((n != late && slot[AT(s, n)] == tokenOf(lease)) << n) };
         chosen = chosen && (!has(slotsOf(lease), s) || isMajority(found))
       };
       assert(!(chosen && hasGap));
       eachSlot { assign(chosen && has(slotsOf(lease), s), relied[s], 7 & ~(1 << late)) };
       assign(chosen, hasLapsed, false); assign(chosen && LOWER, isRenewed, true);
       clear() }
  :: d_step { LAPSE && lease && !hasLapsed -> hasLapsed = true; eachSlot { relied[s] = 0 }; clear() }
  od
}

active [NODES] proctype node() {
  byte me = _pid - 1;
end: do
  :: atomic { handOffs < HANDOFFS ->                                               /* serve-slots.lua */
       select (token : 1 .. TOKENS); chooseSlots(); survey(me);
       if
       :: !own && (chosen & ~free) == 0 ->
          eachSlot { assign(has(chosen, s), slot[AT(s, me)], token) };
          told[me] = pair(token, chosen); handOffs++
       :: else
       fi;
       clear() }
  :: d_step { vote[me] ->                                                          /* slots-vote.lua */
       token = tokenOf(vote[me]); chosen = slotsOf(vote[me]);
       eachSlot {
         assign(slot[AT(s, me)] < token || slot[AT(s, me)] == RESERVED, slot[AT(s, me)], FREE)
       };
       survey(me);
       found = !own && (chosen & ~free) == 0;
       eachSlot { assign(found && has(chosen, s), slot[AT(s, me)], token) };
       assign(found && want && token == stamp, yes, yes | (1 << me));
       vote[me] = 0; clear() }
  :: d_step { move[me] ->                                                          /* move-strays.lua */
       chosen = slotsOf(move[me]); found = 1;
       eachSlot {
         assign(isOwn(slot[AT(s, me)]), token, slot[AT(s, me)]);
         assign(isOwn(slot[AT(s, me)]) && token != tokenOf(move[me]) && !ANYTOKEN, found, 0);
         assign(has(chosen, s) && (slot[AT(s, me)] == OTHER && !REPLACE || s >= limit && !ABOVE), found, 0)
       };
       eachSlot {
         if
         :: found && token && !has(chosen, s) && isOwn(slot[AT(s, me)]) -> slot[AT(s, me)] = FREE
         :: found && token && has(chosen, s) && (!isOwn(slot[AT(s, me)]) || WHOLE) ->
            slot[AT(s, me)] = (COUNTS -> token : RESERVED);
            assign(s >= high[me], high[me], s + 1)
         :: else
         fi
       };
       clear() }
  :: d_step { isRenewed ->                                                         /* slots-top-up.lua */
       eachSlot { found = found || slot[AT(s, me)] == OTHER };
       eachSlot {
         if
         :: !has(slotsOf(lease), s) && isOwn(slot[AT(s, me)]) -> slot[AT(s, me)] = FREE
         :: has(slotsOf(lease), s) && slot[AT(s, me)] != OTHER && (s < high[me] || !found) ->
            slot[AT(s, me)] = tokenOf(lease);
            assign(s >= high[me], high[me], s + 1)
         :: else
         fi
       };
       clear() }
  :: d_step {                                                                      /* what nobody may rely on expires */
       found = lease || !(has(yes, me) || tokenOf(told[me]) > stamp);
       eachSlot { found = found && !has(relied[s], me) };
       eachSlot { assign(found && isOwn(slot[AT(s, me)]), slot[AT(s, me)], FREE) };
       clear() }
  :: d_step { rivalWants && !has(rivalYes, me) ->                                  /* the rival's vote, with `freeFor` */
       survey(me);
       if
       :: (own >> limit) == 0 && slot[AT(rivalWants - 1, me)] == FREE && rivalWants <= limit ->
          slot[AT(rivalWants - 1, me)] = OTHER; rivalYes = rivalYes | (1 << me); high[me] = limit
       :: else
       fi;
       clear() }
  od
}

active proctype others() {
end: do
  :: atomic { RIVAL && !rivalWants -> select (rivalWants : 1 .. SLOTS); rivalLimit = limit }
  :: d_step { isMajority(rivalYes) && !rivalHolds ->
       rivalHolds = true;
       if
       :: has(slotsOf(lease), rivalWants - 1) -> hasGap = true; fenced[rivalWants - 1] = fenced[rivalWants - 1] | rivalYes
       :: else
       fi }
  :: d_step { rivalWants ->
       eachNode { assign(slot[AT(rivalWants - 1, n)] == OTHER, slot[AT(rivalWants - 1, n)], FREE) };
       rivalWants = 0; rivalYes = 0; rivalLimit = 0; rivalHolds = false; clear() }
  :: d_step { LOWER && lease && limit == SLOTS -> limit-- }
  od
}

active proctype check() {
end: do
  :: d_step {
       eachSlot { eachNode {
         assert(!has(relied[s], n) || slot[AT(s, n)] == tokenOf(lease));
         assert(rivalWants != s + 1 || !has(rivalYes, n) || slot[AT(s, n)] == OTHER)
       } };
       assert(!(rivalHolds && lease && !hasLapsed && (has(slotsOf(lease), rivalWants - 1) || (slotsOf(lease) >> rivalLimit) != 0)));
       clear() }
  od
}
