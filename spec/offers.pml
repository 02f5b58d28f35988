/* The terms of a hand-off on one server: full grant, offer, confirmation and skip (parts/queue/offers.lua).

   The last of WAITERS waiters has a healthy process of its own. The others share a process that can fall silent with its
   subscription open, and may or may not return. A script is one step. A waiter is fresh from joining until any later
   moment, at the latest until a lease or an offer expires (so the ttl is at least a second). A full lease expires only
   while its process is silent; the process then knows by its own clock that the grant is over, as queue.pml shows.

   Properties:
   - user code starts only on a lease that the server has set to its full ttl, and there is one holder at a time;
   - between two of its requests, a silent process costs the queue at most one full lease and one offer;
   - nobody is served before a queued waiter that arrived earlier, so a skipped waiter gets its place back;
   - every waiter of a process that runs is served in the end.

   -DSILENCES=n  the process falls silent n times
   -DSLOW=n      n offers expire although their process runs
   -DLOSS=n      n messages are lost; waiters then also poll when they hold the lock or have lost their place
   Deliberately broken:
   -DCONFIRM=0   user code starts on an offer
   -DEXTEND=0    a confirmation does not extend the offer
   -DOFFERS=0    every waiter gets its full lease
   -DSKIP=0      every waiter of a silent process gets an offer of its own
   -DTELL=0      a skipped waiter is not told to rejoin
   -DTICKET=0    a skipped waiter rejoins at the end of the queue
   -DALIVE=0     a request does not clear the record of an unanswered offer */
#ifndef WAITERS
#define WAITERS 4            /* with fewer, nobody is ever skipped */
#endif
#ifndef SILENCES
#define SILENCES 1
#endif
#ifndef SLOW
#define SLOW 0
#endif
#ifndef LOSS
#define LOSS 0
#endif
#ifndef CONFIRM
#define CONFIRM 1
#endif
#ifndef EXTEND
#define EXTEND 1
#endif
#ifndef OFFERS
#define OFFERS 1
#endif
#ifndef SKIP
#define SKIP 1
#endif
#ifndef TELL
#define TELL 1
#endif
#ifndef TICKET
#define TICKET 1
#endif
#ifndef ALIVE
#define ALIVE 1
#endif
#define NOBODY 99
#define processOf(c) ((c) == WAITERS - 1 -> 1 : 0)
#define runs(c) (processOf(c) == 1 || !silent)
#define idle(c) (!request[c] && reply[c] == 0)

mtype = { GRANT, OFFER, ASK, QUEUED, WAITING, HOLDING, DONE };

/* The server */
byte owner = NOBODY; bool isFull;
bool queued[WAITERS]; bool fresh[WAITERS]; byte ticket[WAITERS]; byte tail;
bool unanswered[2];          /* the offers key has an entry of this process that is due */

/* The network. A later message replaces an unread one. */
bool request[WAITERS]; mtype reply[WAITERS]; mtype message[WAITERS];

/* The processes */
mtype state[WAITERS] = WAITING; bool again[WAITERS] = true;
bool silent; bool gone;

/* For the properties and the bounds */
byte arrival[WAITERS]; byte expiredLeases[2]; byte expiredOffers[2];
byte silences; byte slow; byte losses;
hidden byte i; hidden byte first;

/* parts/lock/hand-off.lua. `self` is the waiter whose request runs it, `own` the process whose release does. */
inline handOff(self, own) {
  owner = NOBODY; isFull = false;
  do
  :: owner != NOBODY -> break
  :: else ->
     first = NOBODY;
     for (i : 0 .. WAITERS - 1) {
       if :: queued[i] && (first == NOBODY || ticket[i] < ticket[first]) -> first = i :: else fi
     };
     if :: first == NOBODY -> break :: else fi;
     for (i : 0 .. WAITERS - 1) { assert(!queued[i] || arrival[i] >= arrival[first]) };
     queued[first] = false;
     if
     :: first == self -> owner = first; isFull = true
     :: first != self && (fresh[first] || processOf(first) == own || !OFFERS) ->
        owner = first; isFull = true; message[first] = GRANT
     :: else ->
        if
        :: SKIP && unanswered[processOf(first)] ->
           assert(expiredOffers[processOf(first)] > 0);      /* never a process that has replied since */
           if :: TELL -> message[first] = ASK :: else fi
        :: else -> owner = first; message[first] = OFFER
        fi
     fi
  od;
  skip
}

inline expire() {
  owner = NOBODY; isFull = false;
  for (i : 0 .. WAITERS - 1) { fresh[i] = false };
  skip
}

inline receive(what) {
  if
  :: state[c] == WAITING && (what == GRANT || (what == OFFER && !CONFIRM)) ->
     assert(owner == c && isFull);
     for (i : 0 .. WAITERS - 1) { assert(state[i] != HOLDING) };
     state[c] = HOLDING; again[c] = false
  :: state[c] == WAITING && (what == ASK || (what == OFFER && CONFIRM)) -> again[c] = true
  :: else
  fi;
  what = 0
}

active [WAITERS] proctype waiter() {
  byte c = _pid; byte p = processOf(_pid);
end: do
  :: d_step { runs(c) && again[c] && idle(c) -> again[c] = false; request[c] = true }
  :: d_step { runs(c) && state[c] == WAITING && !again[c] && idle(c) &&          /* a poll, where it can help */
              (queued[c] -> owner == NOBODY : LOSS > 0) -> request[c] = true }
  :: d_step { runs(c) && reply[c] != 0 -> receive(reply[c]) }
  :: d_step { runs(c) && message[c] != 0 -> receive(message[c]) }
  :: d_step { runs(c) && state[c] == HOLDING && !request[c] ->                   /* release.lua */
       state[c] = DONE; fresh[c] = false; handOff(NOBODY, p) }
  :: d_step { request[c] ->                                                      /* acquire.lua */
       request[c] = false; expiredLeases[p] = 0; expiredOffers[p] = 0;
       unanswered[p] = unanswered[p] && !ALIVE;
       if
       :: owner == c -> isFull = isFull || EXTEND
       :: else ->
          if
          :: arrival[c] == 0 -> tail++; arrival[c] = tail; ticket[c] = tail; fresh[c] = true
          :: arrival[c] != 0 && !queued[c] && !TICKET -> tail++; ticket[c] = tail
          :: else
          fi;
          queued[c] = true;
          if :: owner == NOBODY -> handOff(c, NOBODY) :: else fi
       fi;
       reply[c] = (owner == c -> GRANT : QUEUED) }
  :: d_step { fresh[c] && queued[c] -> fresh[c] = false }
  :: d_step { owner == c && !isFull && (!runs(c) || slow < SLOW) ->                /* an offer expires */
       slow = slow + runs(c); unanswered[p] = true;
       expiredOffers[p]++; assert(expiredOffers[p] <= 1);
       expire() }
  :: d_step { owner == c && isFull && !runs(c) && !request[c] ->                   /* a full lease expires */
       expiredLeases[p]++; assert(expiredLeases[p] <= 1);
       if :: state[c] == HOLDING -> state[c] = DONE :: else fi;
       if :: message[c] == GRANT -> message[c] = ASK :: else fi;
       if :: reply[c] == GRANT -> reply[c] = ASK :: else fi;
       expire() }
  :: d_step { losses < LOSS && message[c] != 0 -> losses++; message[c] = 0 }
  od
}

active proctype faults() {
  do
  :: d_step { !silent && silences < SILENCES -> silences++; silent = true }
  :: d_step { silent && !gone -> silent = false; expiredLeases[0] = 0 }
  :: d_step { silent && !gone -> gone = true }
  :: timeout -> break
  od;
  skip;
  d_step { for (i : 0 .. WAITERS - 1) { assert(state[i] == DONE || !runs(i)) }; skip }
}
