/* Fencing tokens where callers of one process have the lock one after the other (`localTurns`), with one lease on the server.

   PROCESSES get the lock LEASES times each. The first turn has the token of the grant, the others have those that follow it. With the first renewal
   the server keeps TURNS more tokens for the lease. The lock may become free between any two steps: by a release, or since the process has died
   and its lease has expired; whoever is alive knows that by then, so it begins no turn. `us` is the server's clock.

   A turn may begin once the server has confirmed that it reserves the tokens; or before, where the lease came from the queue with the time as its token,
   and the token of the turn is less than the time now. While the fence is not `alone`, only scripts grant.

   Property: each turn's token is greater than those of all turns before it, in any process.

   Deliberately broken:
   -DKEPT=0   the server keeps no tokens, and nobody waits for that
   -DEARLY=1  a lease that was found free begins its second turn before the reply, too
   -DNOW=0    a turn that does not wait may have a token beyond the time
   -DBACK=1   the server's clock steps back (with -DWAITS=1, where every second turn waits for the reply, that does no harm) */
#ifndef KEPT
#define KEPT 1
#endif
#ifndef EARLY
#define EARLY 0
#endif
#ifndef NOW
#define NOW 1
#endif
#ifndef BACK
#define BACK 0
#endif
#ifndef WAITS
#define WAITS 0
#endif
#define PROCESSES 2
#define LEASES 2
#define TURNS 2
#ifndef LAST
#define LAST 5           /* of the server's clock */
#endif

byte owner = 0; byte fence = 0; byte us = 1;
bool alone = true;        /* nobody waits: the two plain commands may grant */
byte done = 0;            /* the highest token of a turn */
bool back = false;

#define max(a, b) ((a) > (b) -> (a) : (b))

inline begin(token) { assert(token > done); done = token }

active proctype clock() {
end: do
  :: us < LAST -> us++
#if BACK
  :: d_step { !back -> back = true; us = 1 }
#endif
  od
}

active [PROCESSES] proctype process() {
  byte leases = LEASES; byte first; byte turns; byte stamp;
  bool kept; bool isTime;
  do
  :: leases > 0 ->
     leases--; turns = 0; kept = false; stamp = 0;
     if
     :: select (stamp : 1 .. us)                       /* any lower bound of the server's clock */
     :: skip
     fi;
     if
     :: atomic { owner == 0 && stamp > fence && alone ->      /* SET and ZADD */
          first = stamp; isTime = false; owner = _pid; fence = first; begin(first) }
     :: atomic { owner == 0 ->                         /* acquire.lua, or a hand-off */
          first = max(us, fence + 1); owner = _pid; fence = first;
          if :: alone = true :: alone = false fi;
          isTime = (first == us) && (EARLY || !alone);
          begin(first) }
     fi;
     do
     :: KEPT && !kept && owner == _pid ->              /* turns-renew.lua */
        atomic { if :: owner == _pid -> fence = max(fence, first + TURNS); kept = true :: else fi }
     :: atomic { turns < TURNS && owner == _pid && (kept || !KEPT || (!WAITS && isTime && (!NOW || first + turns + 1 < us))) ->
          turns++; begin(first + turns) }
     :: atomic { owner == _pid -> owner = 0 }; break   /* released, or dead and expired */
     od
  :: else -> break
  od
}
